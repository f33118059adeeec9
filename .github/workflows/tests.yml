name: Tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests of compatibility take the newest release from the history
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - name: Prepare for a Debian root
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq debootstrap debian-archive-keyring
          sudo git config --system --add safe.directory '*'
      - name: Core and CI tiers
        if: github.event_name != 'schedule'
        env:
          PL_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: sudo env PATH="$PATH" PL_BASE="$PL_BASE" CI=true .ci/bare-debian '.ci/run --here'
      - name: Long tier
        if: github.event_name == 'schedule'
        run: sudo env PATH="$PATH" PL_STRICT=1 CI=true .ci/bare-debian './dev test --long'
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs
          path: build/logs
