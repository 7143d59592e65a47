name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      stage:
        description: A stage of the long run. Without one, the ordinary tests run.
        type: string
        default: ""

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The cluster tests create namespaces, and most suites keep their data in /dev/shm if 8 GiB are free there.
      options: --privileged --init --shm-size=12g
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 1G
      LANG: C.UTF-8
      STAGE: ${{ inputs.stage }}
    steps:
      - name: Install git and basic tools
        run: |
          apt-get update -q
          apt-get install -q -y --no-install-recommends ca-certificates git procps xz-utils zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The upgrade tests need the earlier releases.
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ inputs.stage || 'ordinary' }}-${{ github.sha }}
          restore-keys: |
            ccache-${{ inputs.stage || 'ordinary' }}-
            ccache-ordinary-
      - name: Build and test
        # A job that reaches its own limit of six hours is cancelled, and would upload no logs.
        timeout-minutes: ${{ inputs.stage && 345 || 120 }}
        run: .ci/run ${STAGE:+--stage "$STAGE"} ${{ github.ref_type == 'tag' && '--no-abridged' || '' }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ inputs.stage || 'ordinary' }}
          path: |
            build*/*.log
            build/test-logs
            build-fuzz/failures
