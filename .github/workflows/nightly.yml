name: Long tests

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stage:
    strategy:
      fail-fast: false
      matrix:
        stage: [suites, seeds, upgrade, soak, memory, applications, stalls, unoptimised, packaged, fresh, asan, tsan, fuzz]
    uses: ./.github/workflows/tests.yml
    with:
      stage: ${{ matrix.stage }}
