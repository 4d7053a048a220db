package nodes_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// newSharedHost returns a host on which all users can run orch, and whose /mnt/docker.sock stands in for Docker's socket.
func newSharedHost(t *testing.T) *host {
	t.Helper()
	h := newHost(t, "h1")
	h.must(`program=$(readlink -f "$(command -v orch)") && mount -t tmpfs -o mode=1777 none /mnt && install "$program" /mnt/orch`)
	h.must("{ cat /etc/passwd; echo listed:x:4201:4201::/:/bin/sh; } >/mnt/passwd")
	h.must("{ cat /etc/group; echo engine:x:4242:listed; } >/mnt/group")
	h.must("chmod 644 /mnt/passwd /mnt/group && mount --bind /mnt/passwd /etc/passwd && mount --bind /mnt/group /etc/group")
	h.env = append(h.env, "PATH=/mnt:/usr/sbin:/usr/bin:/sbin:/bin", "DOCKER_HOST=unix:///mnt/docker.sock", "HOME=/mnt")

	listenOnSocket(t, fmt.Sprintf("/proc/%d/root/mnt/docker.sock", h.pid))
	h.must("chgrp 4242 /mnt/docker.sock && chmod 660 /mnt/docker.sock")
	return h
}

// wantStatus checks the status that curl gets when it runs with a prefix.
func (h *host) wantStatus(prefix, arguments, want string) {
	h.t.Helper()
	line := prefix + "curl -s -m 20 -o /dev/null -w '%{http_code}' " + arguments
	if got, _ := h.types(line); got != want {
		h.t.Errorf("%s: got status %s, want %s", line, got, want)
	}
}

// awaitLine waits until a command prints something, and returns that.
func (h *host) awaitLine(line string) (out string) {
	h.t.Helper()
	rig.Eventually(h.t.Context(), h.t, line, rig.Patience, func(context.Context) (err error) {
		out, err = h.types(line + " | grep .")
		return err
	})
	return strings.TrimSpace(out)
}

// wantClosedToNobody checks the entrances of the API at a URL.
func (h *host) wantClosedToNobody(at string) {
	h.t.Helper()
	const webSocket = "-H 'Connection: Upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' " +
		"-H 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==' "
	for _, arguments := range []string{
		at + "v1/jobs", at + "metrics", at + "v1/events", at + "debug/pprof/",
		"-H 'Authorization: Bearer wrong' " + at + "v1/jobs", "-H 'Connection: Authorization, Cdn-Loop' " + at + "v1/jobs",
		"-X POST " + at + "v1/session/code", "-X POST " + at + "v1/session", "-X DELETE " + at + "v1/jobs/web",
		webSocket + at + "v1/tasks/web.0/exec",
	} {
		h.wantStatus(rig.AsNobody, arguments, "401")
	}
	h.must(rig.AsNobody + "curl -s -H 'Accept: text/html' " + at + ` | grep '<div id="page" data-signin>'`)
}

// wantSignIn checks that nobody can sign in with a URL that orch ui has printed, as the browser of another user does.
func (h *host) wantSignIn(link string) {
	h.t.Helper()
	at, code, _ := strings.Cut(link, "#")
	session := h.awaitLine(rig.AsNobody + "curl -s -X POST -H 'Authorization: Bearer " + code + "' " + at + "v1/session" +
		` | grep -o 'orch-session-[^"]*'`)
	h.wantStatus(rig.AsNobody, "-H 'Authorization: Bearer "+session+"' "+at+"v1/jobs", "200")
}

func TestLocalUsersOfAnAgent(t *testing.T) {
	rig.Parallel(t)
	h := newSharedHost(t)
	h.runs("env SUDO_UID=4100 orch start --pprof", "")
	allList(t, []*host{h}, "h1 127.0.0.1:7071")
	h.must("orch run --name web --driver process -- sleep 100000")
	const at = "http://127.0.0.1:7070/"

	for user, want := range map[string]string{"": "200", rig.AsListedMember: "200", rig.AsLDAPMember: "200", rig.AsSudoCaller: "401"} {
		h.wantStatus(user, at+"v1/jobs", want)
	}
	h.must(rig.AsLDAPMember + "orch exec web true")
	h.wantClosedToNobody(at)
	h.wantStatus(rig.AsNobody, "-k https://127.0.0.1:7070/v1/jobs", "401")
	h.wantStatus("", "-k https://127.0.0.1:7070/v1/jobs", "200")
	h.wantStatus(rig.AsNobody, at+"healthz", "200")
	h.wantStatus(rig.AsNobody, at+"readyz", "200")
	for _, command := range []string{"ps", "port-forward web 8080", "ui", "api-token create mine --role admin"} {
		h.fails(rig.AsNobody+"orch "+command, 8, "with sudo")
	}
	h.fails(rig.AsNobody+"orch exec web true", 125, "with sudo")

	// A token works for any user, with its role.
	withToken := "ORCH_TOKEN=" + h.awaitLine("orch api-token create viewer --role read 2>/dev/null") + " " + rig.AsNobody
	h.must(withToken + "orch ps")
	h.fails(withToken+"orch rm web", 8, "has the role read")
	h.wantSignIn(h.awaitLine("orch ui"))

	// The agent's own connections have no rights.
	h.must("orch run --name outside --domain outside.lan,to=http://127.0.0.1:7070")
	h.must("orch run --name inside --driver process --domain inside.lan:7070 -- sleep 100000")
	h.awaitLine("curl -sk --resolve outside.lan:443:127.0.0.1 https://outside.lan/v1/jobs | grep 'token is missing'")
	h.wantStatus(rig.AsNobody, "-k --resolve inside.lan:443:127.0.0.1 https://inside.lan/v1/jobs", "503")

	// A group that cannot use the socket has no rights.
	h.must("chmod 600 /mnt/docker.sock")
	h.wantStatus(rig.AsListedMember, at+"v1/jobs", "401")
}

func TestLocalUsersOfUIProxy(t *testing.T) {
	rig.Parallel(t)
	h := newSharedHost(t)
	h.runs("orch start --api 0.0.0.0:7070", "")
	allList(t, []*host{h}, "h1 127.0.0.1:7071")

	// A reverse proxy of root may be in front of such an API, so loopback is not special.
	h.wantStatus("", "http://127.0.0.1:7070/v1/jobs", "401")

	h.must("SUDO_UID=4100 orch ui >/mnt/page 2>/mnt/notes &")
	at := h.awaitLine("cat /mnt/page")
	h.wantStatus("", at+"v1/jobs", "200")
	h.wantStatus(rig.AsSudoCaller, at+"v1/jobs", "200")
	h.wantClosedToNobody(at)
	h.wantSignIn(h.awaitLine("grep -o 'http.*#.*' /mnt/notes"))
}

func TestLocalUsersOfALab(t *testing.T) {
	t.Parallel() // its subtests take turns
	for name, prefix := range map[string]string{
		"behind proxies":       "",
		"without capabilities": "setpriv --bounding-set=-sys_admin,-net_admin,-sys_ptrace ",
	} {
		t.Run(name, func(t *testing.T) {
			rig.Parallel(t)
			h := newSharedHost(t)
			_, address, _ := strings.Cut(h.awaitLine("SUDO_UID=4100 "+prefix+"orch lab up -n 1 2>/dev/null"), "=")
			h.env = append(h.env, "ORCH_API="+address)
			at := "http://" + address + "/"

			h.must(rig.AsSudoCaller + "orch run --name web --driver process -- sleep 100000")
			h.must(rig.AsSudoCaller + "orch exec web true")
			h.wantClosedToNobody(at)
			h.wantStatus(rig.AsNobody, at+"readyz", "200")
			h.fails(rig.AsNobody+"orch ps", 8, "with sudo")
			h.wantSignIn(h.awaitLine("orch ui"))
			h.must("orch lab down")
		})
	}
}

// listenOnSocket creates a Unix socket that lasts until the test ends.
func listenOnSocket(t *testing.T, path string) {
	t.Helper()
	l, err := net.Listen("unix", path)
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
}
