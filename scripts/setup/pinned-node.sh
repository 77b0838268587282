# For "." in a script that has set $root: puts the LTS release of Node that scripts/toolchain pins
# first in PATH. Outside Linux, the user's own Node stays. The builds of Debian and conda-forge
# would not do, because a single executable cannot be made from a shared library.
"$root/scripts/prepare" --download node
export PATH="$root/.toolchain/node/node_modules/.bin:$PATH"
