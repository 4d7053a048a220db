package reload

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestHandover(t *testing.T) {
	t.Chdir(t.TempDir()) // paths of sockets are short
	systemd, err := net.ListenPacket("unixgram", "notify")
	testkit.Must(t, err)
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")
	socket, err := Listen(".")
	testkit.Must(t, err)
	defer socket.Close()
	port := testkit.Listen(t).(*net.TCPListener)
	client, err := net.Dial("tcp", port.Addr().String())
	testkit.Must(t, err)
	defer client.Close()

	node := Node{Boots: []string{"b1"}, Peers: 2}
	agent := func() error {
		s, err := socket.Accept()
		if err != nil {
			return err
		}
		defer s.Close()
		defer port.Close()
		if err := s.Release(t.Context(), node); err != nil {
			return err
		}
		return s.Appoint(Listeners{":80": port})
	}
	ended := make(chan error, 1)
	go func() { ended <- agent() }()

	result, theirs, err := os.Pipe()
	testkit.Must(t, err)
	defer result.Close()
	old, err := succeed(t.Context(), socketPath(".", os.Getpid()), theirs)
	testkit.Must(t, err)
	if !reflect.DeepEqual(old.Node, node) {
		t.Errorf("got %+v, want %+v", old.Node, node)
	}
	listeners, err := old.Retire()
	testkit.Must(t, err)
	defer listeners.Close()
	testkit.Must(t, <-ended)
	waiting, err := listeners[":80"].Accept()
	testkit.Must(t, err)
	defer waiting.Close()

	told := make([]byte, 100)
	n, _, err := systemd.ReadFrom(told)
	if want := fmt.Sprint("MAINPID=", os.Getpid()); string(told[:n]) != want {
		t.Errorf("systemd has got %q, %v; want %q", told[:n], err, want)
	}
	if got, err := io.ReadAll(result); len(got) != 1 {
		t.Errorf("the result: got %q, %v; want one byte", got, err)
	}
}

func TestMessagesKeepTheirSpelling(t *testing.T) {
	got, err := json.Marshal(message{Node{Boots: []string{"b1"}, Peers: 2}, 3, ":80"})
	if want := `{"boots":["b1"],"peers":2,"pid":3,"listener":":80"}`; string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
