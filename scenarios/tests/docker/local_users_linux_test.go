package docker_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerQuickStartWithoutRoot runs the README's first commands as a member of the group that owns Docker's socket.
func TestDockerQuickStartWithoutRoot(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 2*rig.Patience)
	blocks := readmeBlocks(t, "Quick start", 11)
	agents, listNodes, submit, cleanUp := rig.CommandsIn(t, blocks[1], 2), blocks[2], blocks[3], blocks[8]

	host := rig.NewNetwork(t).Machine("laptop", "192.168.1.9/24")
	rig.HaveImage(t, host.Host(), "tiny:1")
	haveStandIn(host, "nginx:1.27", "site 80")

	// Scripts that come first in the PATH run orch and curl as the member.
	host.Must(`touch /run/docker.sock && mount --bind "${DOCKER_HOST#unix://}" /run/docker.sock && chgrp 4242 /run/docker.sock`)
	host.Must("chmod 755 /var/lib && install -d -o 4202 /var/lib/member && install -d -m 755 /run/bin /run/real")
	host.Must(`install "$(command -v orch)" "$(command -v curl)" /run/real`)
	for _, program := range []string{"orch", "curl"} {
		host.Must("cat >/run/bin/"+program+" && chmod 755 /run/bin/"+program,
			"#!/bin/sh\nPATH=/run/real:$PATH exec "+rig.AsLDAPMember+program+` "$@"`)
	}
	host.Env = append(host.Env, "PATH=/run/bin:"+host.Path(), "HOME=/var/lib/member", "DOCKER_HOST=unix:///run/docker.sock")

	host.Begin(ctx, strings.TrimSpace(agents[0]))
	prints(host, ctx, "orch nodes", 1, " ready ")
	must(t, host.Shell(ctx, agents[1]).Start())
	prints(host, ctx, "orch nodes", 2, " ready ")
	replay(host, ctx, listNodes)
	replay(host, ctx, submit)
	rig.Says(t, "nobody's request", host.Types(ctx, rig.AsNobody+"/run/real/curl -s 127.0.0.1:7080/v1/jobs").Stdout, `"status":401`)

	host.Must(cleanUp)
	if code := ends(host, rig.EngineTime); code != 0 {
		t.Errorf("the first node exited with %d, want 0", code)
	}
}
