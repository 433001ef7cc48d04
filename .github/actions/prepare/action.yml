name: Prepare
description: Adds micromamba and the caches to a checkout in a Debian container; ./dev installs the rest.
inputs:
  cache:
    description: Names the compiler cache, since each build has its own objects.
    required: true
runs:
  using: composite
  steps:
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/ccache
          ~/.cache/dynakv
        key: ${{ inputs.cache }}-${{ github.sha }}
        restore-keys: ${{ inputs.cache }}-
