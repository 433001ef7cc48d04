name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
env:
  DYNAKV_WERROR: "ON"
jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: buildpack-deps:bookworm-scm
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade is from the commit of the last release
      - uses: ./.github/actions/prepare
        with:
          cache: all
      - run: ./dev test --all
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-all
          path: build/stages

  # Together, these are ./dev test --nightly: one job for each build.
  stages:
    name: ${{ matrix.build }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {build: release, stages: python-extended install full-disks power-loss file-systems lab soak kubernetes datacenters}
          - {build: packages, stages: wheels deb containers first-commands}
          - {build: gcc-and-clang, stages: cpp-extended clang}
          - {build: small-ring, stages: strong-seeds strong-injected-bugs}
          - {build: asan, stages: asan asan-sim asan-seeds fuzz}
          - {build: asan-python, stages: asan-protocols}
          - {build: tsan, stages: tsan}
          - {build: debian-13, stages: debian-13}
          - {build: windows, stages: windows}
          - {build: arm64, stages: arm64}
          - {build: macos, stages: macos}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: buildpack-deps:bookworm-scm
      options: --init --privileged # clean roots need namespaces, and TSan needs setarch
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the Debian package is upgraded from the last release
      - uses: ./.github/actions/prepare
        with:
          cache: ${{ matrix.build }}
      - run: ./dev test --stage ${{ matrix.stages }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.build }}
          path: build/stages

  wheels:
    uses: ./.github/workflows/wheels.yml
