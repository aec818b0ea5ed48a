name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # With micromamba, scripts/setup installs prebuilt tools instead of compiling or skipping them.
      - uses: mamba-org/setup-micromamba@v2
      - run: scripts/test
