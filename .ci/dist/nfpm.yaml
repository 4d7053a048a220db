# The .deb and .rpm packages. main.go sets the variables.
name: orch
version: ${VERSION}
arch: ${ARCH}
section: admin
maintainer: the orch authors <exitae337@users.noreply.github.com>
# orch is under the MIT license, but this field describes the whole binary. Extend it if a new module brings another license.
license: MIT AND Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND ISC AND MPL-2.0
description: |-
  container scheduler without a master
  orch runs containers and Compose files on a cluster of Docker hosts.
  This package has the command line, the agent and its systemd unit.

# Docker is no dependency: it comes in packages of many names, and a laptop needs none.
# /etc/orch/env is not a file of the package, so that no upgrade, removal or purge touches it.
contents:
  - {src: "${PROGRAMS}/linux/${ARCH}", dst: /usr/bin/orch, expand: true, file_info: {mode: 0755}}
  - {src: cmd/orch/commands/agent/orch.service, dst: /usr/lib/systemd/system/orch.service, file_info: &plain {mode: 0644}}
  - {dst: /etc/orch, type: dir, file_info: {mode: 0700}}
  - {src: .ci/dist/needrestart.conf, dst: /etc/needrestart/conf.d/orch.conf, type: config|noreplace, packager: deb, file_info: *plain}
  - {src: "${PROGRAMS}/orch.bash", dst: /usr/share/bash-completion/completions/orch, expand: true, file_info: *plain}
  - {src: "${PROGRAMS}/orch.fish", dst: /usr/share/fish/vendor_completions.d/orch.fish, expand: true, file_info: *plain}
  - {src: "${PROGRAMS}/_orch", dst: /usr/share/zsh/vendor-completions/_orch, expand: true, packager: deb, file_info: *plain}
  - {src: "${PROGRAMS}/_orch", dst: /usr/share/zsh/site-functions/_orch, expand: true, packager: rpm, file_info: *plain}
  - {src: "${PROGRAMS}/copyright", dst: /usr/share/doc/orch/copyright, expand: true, packager: deb, file_info: *plain}
  - {src: LICENSE, dst: /usr/share/licenses/orch/LICENSE, type: license, packager: rpm, file_info: *plain}
  - src: ${PROGRAMS}/linux/${ARCH}.licenses
    dst: /usr/share/doc/orch/THIRD_PARTY_LICENSES
    expand: true
    packager: deb
    file_info: *plain
  - src: ${PROGRAMS}/linux/${ARCH}.licenses
    dst: /usr/share/licenses/orch/THIRD_PARTY_LICENSES
    type: license
    expand: true
    packager: rpm
    file_info: *plain

scripts:
  postinstall: .ci/dist/postinstall.sh
  preremove: .ci/dist/preremove.sh
  postremove: .ci/dist/postremove.sh

rpm:
  buildhost: localhost
