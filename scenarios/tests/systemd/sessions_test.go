package systemd_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// A liveSession sends something on one connection that stays open, and returns an error unless the right answer comes.
type liveSession func() error

// sessionPatience is how long a liveSession waits for an answer.
const sessionPatience = time.Minute

// talkTo runs a line on m until the test ends, and returns a connection to its standard streams.
func talkTo(t testing.TB, m *systemdtest.Machine, line string) net.Conn {
	t.Helper()
	near, far := net.Pipe()
	cmd := m.Command(t.Context(), line)
	stdin, err := cmd.StdinPipe()
	must(t, err)
	cmd.Stdout = far
	cmd.Stderr = far
	must(t, cmd.Start())
	go io.Copy(stdin, far)
	go func() {
		_ = cmd.Wait() // the reader sees the end
		far.Close()
	}()
	t.Cleanup(func() { near.Close() })
	return near
}

// openWebSocket opens a WebSocket from m to a "tiny site" at a domain without TLS.
func openWebSocket(t testing.TB, m *systemdtest.Machine, domain string) liveSession {
	t.Helper()
	conn := talkTo(t, m, "bash -c 'exec 3<>/dev/tcp/"+domain+"/80; cat <&0 >&3 2>&- & cat <&3'")
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	client := &http.Client{Transport: transport}
	socket, _, err := websocket.Dial(t.Context(), "ws://"+domain+"/socket", &websocket.DialOptions{HTTPClient: client})
	must(t, err)
	return func() error {
		ctx, cancel := context.WithTimeout(t.Context(), sessionPatience)
		defer cancel()
		if err := socket.Write(ctx, websocket.MessageText, []byte("hello")); err != nil {
			return fmt.Errorf("the WebSocket: %w", err)
		}
		if _, got, err := socket.Read(ctx); string(got) != "hello" {
			return fmt.Errorf("the WebSocket: got %q, %w; want hello", got, err)
		}
		return nil
	}
}

// inTaskOf returns the beginning of a line that runs a command in the task of a job, without the agent.
func inTaskOf(job string) string { return "docker exec -i $(docker ps -qf name=orch-" + job + ") " }

// openPostgresSession runs the jobs pg on server and psql on client, and opens a session between them.
func openPostgresSession(t testing.TB, client, server *systemdtest.Machine) liveSession {
	t.Helper()
	for _, m := range []*systemdtest.Machine{client, server} {
		image, err := dockertest.Client(t).ImageSave(t.Context(), []string{volumetest.Postgres.Image})
		must(t, err)
		load := m.Command(t.Context(), "docker load")
		load.Stdin = image
		must(t, load.Run())
		must(t, image.Close())
	}
	const run = "orch run --name %s --constraint node.name==$(hostname) --user postgres --stop-timeout 1 --entrypoint sh %s -c '%s'"
	server.Must(t, fmt.Sprintf(run, "pg", volumetest.Postgres.Image,
		`initdb --no-sync -A trust /tmp/pg && echo host all all all trust >>/tmp/pg/pg_hba.conf && exec postgres -D /tmp/pg -k /tmp -h "*"`))
	client.Must(t, fmt.Sprintf(run, "psql", volumetest.Postgres.Image, "exec sleep infinity"))
	psql := inTaskOf("psql") + "psql -h pg -Atq"
	client.Await(t, psql+" -c 'select 1'", "1")
	conn := talkTo(t, client, psql)
	answers := bufio.NewReader(conn)
	fmt.Fprintln(conn, "create temporary table notes as select 'kept';") // it ends with the session
	ask := func() error {
		conn.SetDeadline(time.Now().Add(sessionPatience))
		fmt.Fprintln(conn, "table notes;")
		if got, err := answers.ReadString('\n'); got != "kept\n" {
			return fmt.Errorf("the session of Postgres: got %q, %w; want kept", got, err)
		}
		return nil
	}
	must(t, ask())
	return ask
}
