name: Nightly seeds

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: First seed of a run to repeat; leave empty for fresh seeds

permissions:
  contents: read

jobs:
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # With micromamba, scripts/setup installs prebuilt tools instead of compiling or skipping them.
      - uses: mamba-org/setup-micromamba@v2
      - run: scripts/test --full seeds
        env:
          CHAOS_SEED: ${{ inputs.seed }}
