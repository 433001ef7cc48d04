name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
env:
  DYNAKV_WERROR: "ON"
jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: buildpack-deps:bookworm-scm
      options: --init --privileged # clean roots need namespaces, and TSan needs setarch
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade is from the commit of the last release
      - uses: ./.github/actions/prepare
        with:
          cache: tag
      - run: ./dev test --all
      - run: ./dev test --stage wheels deb
      - uses: actions/upload-artifact@v4
        with:
          name: debian-package
          path: dist/*.deb
          if-no-files-found: error
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/stages

  wheels:
    uses: ./.github/workflows/wheels.yml

  # PyPI must list this workflow and its environment as a trusted publisher.
  publish:
    if: vars.PUBLISH_TO_PYPI == 'true'
    needs: [packages, wheels]
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: wheels-*
          merge-multiple: true
          path: dist
      - name: The tag must name the version
        run: test -f "dist/dynakv-${GITHUB_REF_NAME#v}.tar.gz"
      - uses: pypa/gh-action-pypi-publish@release/v1
