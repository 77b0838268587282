# pnpm refuses to install a clone until each dependency that has an install script is listed here.
# None is needed, because every native program that we use comes as a package of its own.
allowBuilds:
  cbor-extract: false
  esbuild: false
  koffi: false
  protobufjs: false
