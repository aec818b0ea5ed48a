name: Release packages

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # With micromamba, scripts/setup installs prebuilt tools instead of compiling or skipping them.
      - uses: mamba-org/setup-micromamba@v2
      # Builds the package and the image, and follows the installation guide with the packaged programs.
      - run: scripts/test --full package
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: |
            target/*.deb
            target/*.image.tar
          if-no-files-found: error
