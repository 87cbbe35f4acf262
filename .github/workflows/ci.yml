# Runs the project's scripts, each in a job of its own. It publishes nothing, and needs no secret.
# CONTRIBUTING.md#continuous-integration describes it.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  script:
    name: ${{ matrix.script }}
    strategy:
      fail-fast: false
      matrix:
        include:
          # It brings its own root of Debian 13, so this job covers the image's compiler, too.
          - name: test
            script: scripts/test --all
            image: gcc:16
          - name: package
            script: tests/package/run
            image: debian:12
          # With a client, it uses the runner's Docker engine, whose socket every job container has.
          - name: release
            script: scripts/release
            image: debian:13
            packages: docker-cli docker-buildx
    runs-on: ubuntu-24.04
    timeout-minutes: 180

    # The runner has Ubuntu, and the scripts need Debian and root.
    container:
      image: ${{ matrix.image }}
      # --privileged: namespaces, mounts and loop devices. --cgroupns=host: dockerd and systemd-nspawn cannot divide a cgroup that has
      # processes, as the root of a private namespace has. --init: killed daemons must not stay as zombies.
      options: --privileged --cgroupns=host --init --ulimit nofile=1048576:1048576
      volumes:
        # A container's own /dev does not get new loop devices.
        - /dev:/dev
        # The container's root is an overlay, which can hold neither the layers of another engine nor data for tests of disks.
        - /tmp
        - /var/tmp
        - /var/cache/jackdaw
        # Only 14 GB of the disk are promised to be free. The first step deletes these.
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    env:
      CI: "true"
      LANG: C.UTF-8
      DEBIAN_FRONTEND: noninteractive

    steps:
      - name: Prepare the container
        id: prepare
        env:
          PACKAGES: ${{ matrix.packages }}
        run: |
          find /unused -mindepth 2 -delete
          chmod 1777 /tmp /var/tmp
          # Sanitizers can fail with more random bits in addresses.
          echo 28 >/proc/sys/vm/mmap_rnd_bits
          # Without git, the checkout would have no history. The cache uses zstd.
          read -ra packages <<<"$PACKAGES"
          apt-get update -q
          apt-get install -y -q --no-install-recommends ca-certificates git zstd "${packages[@]}"
          # The workspace belongs to the runner's user.
          git config --system --add safe.directory '*'
          echo "week=$(date -u +%G-%V)" >>"$GITHUB_OUTPUT"

      # The version counts the commits, and the tests of upgrades build earlier ones.
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false

      # For actionlint, Helm, the servers of Kubernetes and the S3 servers.
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.name != 'package'
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none

      # Debian's toolchains are too old for the whole run.
      - uses: actions/setup-python@v6
        if: matrix.name == 'test'
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        if: matrix.name == 'test'
        with:
          distribution: temurin
          java-version: 25
      - uses: stCarolas/setup-maven@v5
        if: matrix.name == 'test'
        with:
          maven-version: 3.10.3
      - uses: actions/setup-node@v6
        if: matrix.name == 'test'
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        if: matrix.name == 'test'
        with:
          go-version-file: tests/clients/franz/go.mod
          cache: false

      # Each week begins without a cache, so that the cached roots get Debian's updates.
      - uses: actions/cache/restore@v5
        id: cache
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/jackdaw-*
          key: ${{ matrix.name }}-${{ steps.prepare.outputs.week }}-${{ github.sha }}
          restore-keys: ${{ matrix.name }}-${{ steps.prepare.outputs.week }}-

      - run: ${{ matrix.script }}

      # Also after a failed test. Pull requests only read the cache, so they do not displace it.
      - uses: actions/cache/save@v5
        if: ${{ !cancelled() && github.event_name == 'push' && steps.cache.outcome == 'success' && steps.cache.outputs.cache-hit != 'true' }}
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/jackdaw-*
          key: ${{ steps.cache.outputs.cache-primary-key }}
