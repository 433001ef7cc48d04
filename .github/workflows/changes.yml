name: Changes
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: changes-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm-scm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
        with:
          cache: quick
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results
          path: build/quick/results
