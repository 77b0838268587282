# CONTRIBUTING.md describes these jobs.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: .node-version
      - name: Compare the tag with the version
        run: |
          version=$(node --print 'require("./package.json").version')
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "The tag must be v$version, as in package.json."; exit 1; }
      - run: npm audit
      - run: npm test

  # This job has a machine of its own, so no test and no library of the tests can change the files.
  build:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: .node-version
          # Another job could have written the cache.
          package-manager-cache: false
      - run: scripts/release
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: release
          path: .build/release
          include-hidden-files: true
          if-no-files-found: error

  # Only this job may write and sign, and it runs no code of the project or of its dependencies.
  draft:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          name: release
      # GitHub replaces the "~" in the name of a prerelease's Debian package.
      - name: Give the files the names under which they are downloaded
        run: |
          shopt -s nullglob
          for file in *~*; do mv "$file" "${file//\~/.}"; done
          sed -i 's/~/./g' SHA256SUMS
          sha256sum --check SHA256SUMS
      - uses: actions/attest-build-provenance@4d101475d8b20a2381f78447822ac1eab6504dd8 # v4.2.2
        with:
          subject-path: "*"
      - name: Create a draft of the release
        run: gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --prerelease="$IS_PRERELEASE" --notes "CHANGELOG.md describes this release."
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}
