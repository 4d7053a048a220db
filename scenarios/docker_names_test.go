package scenarios_test

import (
	"context"
	"testing"
)

const (
	wikiFile = `services:
  app:
    image: tiny:1
    container_name: notes
    command: [listen, "8080"]
    networks: {proxy: {aliases: [pages]}}
    deploy: {placement: {constraints: [node.hostname==a]}}
networks: {proxy: {external: true}}
`
	edgeFile = `services:
  front:
    image: tiny:1
    hostname: www.example.org
    command: [sleep]
    networks: [proxy]
    deploy: {placement: {constraints: [node.hostname==b]}}
  master:
    image: tiny:1
    command: [listen, "master:7077"]
    deploy: {placement: {constraints: [node.hostname==b]}}
networks: {proxy: {external: true}}
`
)

// findNames has two projects on one network. A service listens on its own name. The machine b gets another DNS server
// while its tasks run, and its engine restarts beneath them. One of them has a host name that is also on the internet.
func findNames(ctx context.Context, t *testing.T, a, b *machine, tiny string) {
	t.Helper()
	for project, file := range map[string]string{"wiki": wikiFile, "edge": edgeFile} {
		a.must("orch deploy -p "+project+" -f -", file)
	}
	ask := func(task, step, want string) {
		t.Helper()
		says(t, step+" in "+task, a.types(ctx, "orch exec "+task+" -- /tiny "+step).stdout, want)
	}
	for _, name := range []string{"app", "notes", "pages", "tasks.app"} {
		ask("edge-front", "get "+name+":8080", "hello")
	}
	ask("edge-front", "get master:7077", "hello")
	for _, server := range []string{"127.0.0.2", "127.0.0.3"} {
		must(t, b.shell(context.WithoutCancel(ctx), "exec "+tiny+" names "+server).Start()) // it ends with the machine
		b.must("echo nameserver " + server + " >/run/resolv.conf && mount --bind /run/resolv.conf /etc/resolv.conf")
		b.prints(ctx, "orch exec edge-master -- /tiny lookup www.example.org", 1, server)
	}
	b.Configure(`{"live-restore":true}`)
	b.must("kill -HUP $(pidof dockerd)")
	b.prints(ctx, "docker info -f '{{.LiveRestoreEnabled}}'", 1, "true")
	b.Stop()
	b.Start()
	b.prints(ctx, "orch exec edge-master -- /tiny lookup www.example.org lookup app.wiki", 2, ".")
	a.must("orch rm -p wiki && orch rm -p edge")
}
