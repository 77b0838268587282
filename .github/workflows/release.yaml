# docs/internals/releasing.md describes these jobs.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: .node-version
      - name: Compare the tag with the version
        run: |
          version=$(node --print 'require("./package.json").version')
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "The tag must be v$version, as in package.json."; exit 1; }
      - run: npm test
      - run: scripts/release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: .build/release
          include-hidden-files: true
          if-no-files-found: error

  # Only this job may write, and it runs no code of the project or of its dependencies.
  draft:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      # GitHub replaces the "~" in the name of a prerelease's Debian package.
      - name: Give the files the names under which they are downloaded
        run: |
          shopt -s nullglob
          for file in *~*; do mv "$file" "${file//\~/.}"; done
          sed -i 's/~/./g' SHA256SUMS
          sha256sum --check SHA256SUMS
      - name: Create a draft of the release
        run: gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --prerelease="$IS_PRERELEASE" --notes "CHANGELOG.md describes this release."
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}
