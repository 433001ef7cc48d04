# shellcheck shell=bash
# Builds wheels for other platforms on x86-64 Linux; packaging/wheels.sh uses it. Each platform has
# its tools, libraries and build tree in build/cross/<platform>.
#
# For Windows and macOS, the compiler is Zig's Clang, which brings libc++ and each system's headers.

declare -A CONDA_PLATFORMS=([arm64]=linux-aarch64 [windows]=win-64 [macos]=osx-arm64)
MACOS_VERSION=14.0
CROSS_TOOLS=('ziglang>=0.17,<0.18' 'delvewheel>=1.8')
HEADER_LIBRARIES=(absl asio asio.hpp boost cereal fmt nlohmann rapidjson spdlog tl xxhash.h)

# conda_prefix <platform> <folder> <package...>: installs them once.
conda_prefix() {
  [[ ! -e $2.complete ]] || return 0
  command -v micromamba >/dev/null || die "wheel: this platform needs micromamba"
  rm -rf "$2"
  CONDA_OVERRIDE_OSX=$MACOS_VERSION CONDA_OVERRIDE_GLIBC=2.36 micromamba create -q -y -p "$2" \
    --platform "${CONDA_PLATFORMS[$1]}" --override-channels -c conda-forge "${@:3}" \
    >"$2.log" 2>&1 </dev/null || die "wheel: cannot install ${*:3} for $1; see $2.log"
  touch "$2.complete"
}

# foreign_python <platform> <version>: prints its prefix.
foreign_python() {
  local prefix=$PWD/build/cross/$1/python$2
  if [[ $1 == arm64 && -d $PWD/build/cross/arm64/root/usr/include/python$2 ]]; then
    prefix=$PWD/build/cross/arm64/root/usr
  else
    conda_prefix "$1" "$prefix" "python=$2" 'openssl=3'
  fi
  echo "$prefix"
}

# Debian's packages for ARM, unpacked into a root of their own. The host's stay as they are.
prepare_arm64() {
  PACKAGES+=(g++-aarch64-linux-gnu)
  cmd_setup
  local root=$CROSS/root apt=$CROSS/apt package link libraries=(python3 libpython3-dev)
  CROSS_OPTIONS=(-DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64
    -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ -DCMAKE_SYSROOT="$root")
  [[ ! -e $root.complete ]] || return 0
  say "unpacking Debian's libraries for ARM"
  for package in "${BUILD_PACKAGES[@]}"; do
    [[ $package != *-dev || $package == python3-dev ]] || libraries+=("$package")
  done
  rm -rf "$root" "$apt" && mkdir -p "$root" "$apt"/{lists,archives}/partial && touch "$apt/status"
  local get=(apt-get -qq -o "Dir::State::Lists=$apt/lists" -o "Dir::State::status=$apt/status"
    -o "Dir::Cache=$apt" -o APT::Architecture=arm64 -o APT::Architectures=arm64
    -o "APT::Sandbox::User=$(id -un)")
  "${get[@]}" update
  "${get[@]}" install -y --download-only --no-install-recommends "${libraries[@]}" >/dev/null
  for package in "$apt"/archives/*.deb; do dpkg-deb -x "$package" "$root"; done
  rm -r "$apt"
  # Links and CMake's package files name absolute paths.
  find "$root" -type l -lname '/*' | while read -r link; do
    ln -sfn "$root$(readlink "$link")" "$link"
  done
  grep -rlZ '"/usr' "$root/usr/lib/aarch64-linux-gnu/cmake" |
    xargs -0r sed -i "s#\"/usr#\"$root/usr#"
  touch "$root.complete"
}

# prepare_zig <target> <CMake option...>
prepare_zig() {
  local name
  ZIG=$("$PYTHON" -c 'import ziglang; print(*ziglang.__path__)')
  mkdir -p "$CROSS"/{bin,include}
  # Links to single libraries keep the headers of the host's C library out.
  for name in "${HEADER_LIBRARIES[@]}"; do ln -sfn "/usr/include/$name" "$CROSS/include"; done
  for name in c++ ar ranlib; do
    printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$ZIG/zig" "${name/c++/c++ -target $1 -g0 -s}" \
      >"$CROSS/bin/$name"
    chmod +x "$CROSS/bin/$name"
    touch -r "$ZIG/zig" "$CROSS/bin/$name" # ccache tells compilers apart by their time
  done
  CROSS_OPTIONS=(-DCMAKE_CXX_COMPILER="$CROSS/bin/c++" -DCMAKE_AR="$CROSS/bin/ar"
    -DCMAKE_RANLIB="$CROSS/bin/ranlib"
    -DCMAKE_FIND_ROOT_PATH="$CROSS;$OPENSSL" -DCMAKE_PREFIX_PATH=/ -DCMAKE_SKIP_RPATH=ON
    -DDYNAKV_{ROCKSDB,LUA}=OFF "${@:2}")
}

prepare_windows() {
  conda_prefix windows "$CROSS/openssl" 'openssl=3'
  OPENSSL=$CROSS/openssl/Library
  prepare_zig x86_64-windows-gnu -DCMAKE_SYSTEM_NAME=Windows -DCMAKE_SYSTEM_PROCESSOR=AMD64 \
    -DSSL_EAY="$OPENSSL/lib/libssl.lib" -DLIB_EAY="$OPENSSL/lib/libcrypto.lib"
}

prepare_macos() {
  conda_prefix macos "$CROSS/openssl" 'openssl=3'
  OPENSSL=$CROSS/openssl
  prepare_zig "aarch64-macos.$MACOS_VERSION" -DCMAKE_SYSTEM_NAME=Darwin \
    -DCMAKE_SYSTEM_PROCESSOR=arm64 -DCMAKE_INSTALL_NAME_TOOL=true \
    -DCMAKE_CXX_VISIBILITY_PRESET=hidden
}

# prepare_platform <platform>: installs its tools, and sets CROSS and CROSS_OPTIONS.
prepare_platform() {
  [[ -v CONDA_PLATFORMS[$1] ]] ||
    die "wheel: no platform '$1'; there are: linux arm64 windows macos"
  [[ $(uname -m) == x86_64 ]] || die "wheel: other platforms are built on x86-64"
  CROSS=$PWD/build/cross/$1
  mkdir -p "$CROSS"
  cmd_setup
  "$PYTHON" -m pip install -q --disable-pip-version-check "${CROSS_TOOLS[@]}" </dev/null
  "prepare_$1"
}

# compile_module <platform> <version> <unpacked wheel>: installs it there, with the licences.
compile_module() {
  local prefix short=${2/./} includes suffix library="" pybind11
  pybind11=$("$PYTHON" -c 'import pybind11; print(pybind11.get_include())')
  prefix=$(foreign_python "$1" "$2")
  includes=$prefix/include/python$2
  case $1 in
    arm64) suffix=.cpython-$short-aarch64-linux-gnu.so ;;
    macos) suffix=.cpython-$short-darwin.so ;;
    windows)
      suffix=.cp$short-win_amd64.pyd includes=$prefix/include library=$prefix/libs/python$short.lib
      ;;
  esac
  cmake -S . -B "$CROSS/build" -G Ninja --log-level=NOTICE -DCMAKE_BUILD_TYPE=Release \
    "${CROSS_OPTIONS[@]}" -DCMAKE_FIND_ROOT_PATH_MODE_{LIBRARY,INCLUDE,PACKAGE}=ONLY \
    -DDYNAKV_{PYTHON,PORTABLE,REQUIRE_LICENCES}=ON -DDYNAKV_MODULE_SUFFIX="$suffix" \
    -DDYNAKV_PYTHON_INCLUDES="$pybind11;$includes" \
    -DDYNAKV_PYTHON_LIBRARY="$library" -DSKBUILD_METADATA_DIR="$(echo "$3"/*.dist-info)" \
    >/dev/null </dev/null
  cmake --build "$CROSS/build" --target _core -- -k 0 </dev/null | sed -uE "$PROGRESS"
  cmake --install "$CROSS/build" --prefix "$3" >/dev/null
}

# The compiler links its C++ library, and on Windows MinGW's start-up code, into the module.
add_runtime_licences() {
  cp "$ZIG/lib/libcxx/LICENSE.TXT" "$1/libc++.txt"
  [[ $2 != windows ]] || cp "$ZIG/lib/libc/mingw/COPYING" "$1/mingw-w64.txt"
}

# build_foreign_wheel <platform> <version>: the package without a module, completed and renamed.
build_foreign_wheel() {
  local started=$SECONDS tag=cp${2/./} work=$CROSS/wheel tree platform_tag packed
  say "building for Python $2 on $1"
  rm -rf "$work"
  "$PYTHON" -m pip wheel -q --disable-pip-version-check --no-deps --no-build-isolation \
    --config-settings=wheel.cmake=false -w "$work/pure" "$WORK/src" </dev/null
  "$PYTHON" -m wheel unpack -d "$work" "$work"/pure/*.whl >/dev/null
  tree=$(echo "$work"/dynakv-*)
  compile_module "$1" "$2" "$tree"
  [[ $1 == arm64 ]] || add_runtime_licences "$(echo "$tree"/*.dist-info/licenses)" "$1"
  case $1 in
    arm64) platform_tag=linux_aarch64 ;;
    windows) platform_tag=win_amd64 ;;
    macos)
      platform_tag=macosx_${MACOS_VERSION/./_}_arm64
      # As they were packed: the installation writes its path into them, which breaks the signature.
      packed=$(sed -n 's/.*"extracted_package_dir": *"\([^"]*\)".*/\1/p' \
        "$OPENSSL"/conda-meta/openssl-*.json)
      cp -L "$packed"/lib/lib{ssl,crypto}.3.dylib "$tree/dynakv"
      ;;
  esac
  sed -i -e 's/^Root-Is-Purelib:.*/Root-Is-Purelib: false/' \
    -e "s/^Tag:.*/Tag: $tag-$tag-$platform_tag/" "$tree"/*.dist-info/WHEEL
  [[ $1 != arm64 ]] || aarch64-linux-gnu-strip "$tree"/dynakv/_core*.so
  "$PYTHON" -m wheel pack -d "$work" "$tree" >/dev/null
  rm -f dist/dynakv-*-"$tag"-*"${platform_tag#*_}".whl
  case $1 in
    arm64)
      bundle_libraries "$work"/*.whl dist \
        --ldpaths "$CROSS/root/usr/lib/aarch64-linux-gnu:$CROSS/root/lib/aarch64-linux-gnu"
      ;;
    windows)
      "$PYTHON" -m delvewheel repair --add-path "$OPENSSL/bin" -w dist "$work"/*.whl >/dev/null
      ;;
    macos) cp "$work"/*.whl dist ;;
  esac
  say "built $(echo dist/dynakv-*-"$tag"-*"${platform_tag#*_}".whl) in $((SECONDS - started)) s"
}
