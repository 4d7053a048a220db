package api_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Nodes refuse a job whose format they do not advertise.
func TestNodesReadTheNewestFormat(t *testing.T) {
	if got, want := record.Format, api.NewestFormat(); got != want {
		t.Errorf("got record.Format %d, want %d", got, want)
	}
}

// At a node of 0.9.0, a client cannot clear the fields of a format that it does not announce.
func TestClientSendsTheFormatOfThePreviousRelease(t *testing.T) {
	formats := make(chan string, 1)
	dial := func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			request, err := http.ReadRequest(bufio.NewReader(far))
			if err != nil {
				return
			}

			_, _ = io.Copy(io.Discard, request.Body)
			formats <- request.Header.Get("Orch-Format")
			_, _ = io.WriteString(far, "HTTP/1.1 201 Created\r\nOrch-Node: n1;id=x\r\nContent-Length: 2\r\n\r\n{}")
		}()
		return near, nil
	}
	client, err := rest.NewClientWithDialers([]string{"pipe"}, "", map[string]rest.DialFunc{"pipe": dial})
	testkit.Must(t, err)
	defer client.Close()

	_, err = client.Submit(t.Context(), api.Job{Name: "web", Image: "nginx"}, api.WriteOptions{})
	testkit.Must(t, err)
	if got, want := <-formats, strconv.Itoa(api.FormatSix); got != want {
		t.Errorf("got Orch-Format %q, want %q", got, want)
	}
}
