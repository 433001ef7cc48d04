name: Wheels
on:
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  build:
    name: build for ${{ matrix.platform }}
    strategy:
      fail-fast: false
      matrix:
        platform: [linux, arm64, windows, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm-scm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
        with:
          cache: wheels-${{ matrix.platform }}
      - run: ./dev wheel --platform ${{ matrix.platform }}
      - uses: actions/upload-artifact@v4
        with:
          name: wheels-${{ matrix.platform }}
          path: dist
          if-no-files-found: error

  test:
    name: test on ${{ matrix.system.platform }} with Python ${{ matrix.python }}
    needs: build
    strategy:
      fail-fast: false
      matrix:
        system:
          - {platform: linux, runner: ubuntu-24.04}
          - {platform: arm64, runner: ubuntu-24.04-arm}
          - {platform: windows, runner: windows-2025}
          - {platform: macos, runner: macos-15}
        python: ["3.11", "3.14"]
    runs-on: ${{ matrix.system.runner }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - uses: actions/download-artifact@v4
        with:
          name: wheels-${{ matrix.system.platform }}
          path: dist
      - run: pip install --no-index --only-binary dynakv --find-links dist dynakv
      - run: pip install "dynakv[cli,redis,test,viz]"
      - run: python -m pytest @tests/portable_tests.txt
