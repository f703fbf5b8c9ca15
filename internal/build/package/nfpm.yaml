# Describes the packages for nfpm. package.sh sets the variables and runs nfpm in a directory that has the files.
name: muster
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: admin
priority: optional
maintainer: The muster authors <muster@localhost>
homepage: https://github.com/muster-cloud/muster
license: Apache-2.0
description: |
  control plane of a small cloud
  muster launches containers on your machines, deploys services into them, restarts
  what fails, and publishes healthy services for load balancers and Prometheus.
  The package has the server, the agent and the command line. It starts nothing.

contents:
  - src: usr
    dst: /usr
    type: tree
  # The agent's settings may contain a join token, those of the server other secrets.
  - src: etc/default/muster-agent
    dst: /etc/default/muster-agent
    type: config|noreplace
    file_info: {mode: 0600}
  - src: etc/default/muster-server
    dst: /etc/default/muster-server
    type: config|noreplace
    file_info: {mode: 0600}
  # As a configuration file it stays after a removal, like the instances that it protects.
  - src: etc/needrestart/conf.d/muster.conf
    dst: /etc/needrestart/conf.d/muster.conf
    type: config|noreplace
  - src: _muster
    dst: /usr/share/zsh/vendor-completions/_muster
    packager: deb
  - src: _muster
    dst: /usr/share/zsh/site-functions/_muster
    packager: rpm
  - src: LICENSE
    dst: /usr/share/doc/muster/copyright
    packager: deb
  - src: LICENSE
    dst: /usr/share/licenses/muster/LICENSE
    packager: rpm
  - src: THIRD-PARTY-LICENSES
    dst: /usr/share/doc/muster/THIRD-PARTY-LICENSES
    packager: deb
  - src: THIRD-PARTY-LICENSES
    dst: /usr/share/licenses/muster/THIRD-PARTY-LICENSES
    packager: rpm

scripts:
  postinstall: scripts/postinstall.sh
  preremove: scripts/preremove.sh
  postremove: scripts/postremove.sh

deb:
  compression: zstd # several times as fast as gzip; dpkg reads it from Debian 12 on

rpm:
  buildhost: localhost # the same package on every machine

overrides:
  deb:
    # Apart from the C library and the authorities of registries and S3, what an agent needs for its instances.
    depends:
      - libc6 (>= ${GLIBC})
      - busybox-static
      - ca-certificates
      - dbus
      - e2fsprogs
      - iproute2
      - nftables
      - systemd-container
    recommends:
      - restic
  rpm:
    depends:
      - libc.so.6(GLIBC_${GLIBC})(64bit)
      - ca-certificates
      - dbus
      - e2fsprogs
      - iproute
      - nftables
      - systemd-container
    recommends:
      - busybox
      - restic
