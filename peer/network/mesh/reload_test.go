package mesh_test

import (
	"io"
	"net"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// TestTakeOver has a successor get the ports and addresses that its predecessor has handed out since the successor's start.
func TestTakeOver(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	file := filepath.Join(t.TempDir(), "addresses.json")
	services := []api.NamedService{service("shop", "db", []int{5432}, task("shop-db.0@1", "n1", 5432)), service("shop", "web", nil)}
	old, next := start(t, f, file, ""), start(t, f, file, "")
	old.Set(services, []string{"shop"})
	server := old.prepare("shop")
	old.address(server, "web")
	db := old.address(server, "db")
	local, err := old.Local("shop", "db")
	testkit.Must(t, err)
	open, err := net.Dial("tcp", local.String())
	testkit.Must(t, err)
	_, err = io.ReadFull(open, make([]byte, len("shop-db.0@1 ")))
	testkit.Must(t, err)

	listeners := old.Retire()
	waiting, err := net.Dial("tcp", local.String())
	if got := talk(open, nil, "hello"); got != "hello" {
		t.Errorf("the open connection: got %q, want hello", got)
	}
	old.stop()
	next.TakeOver(listeners)
	next.Set(services, []string{"shop"})
	if got, want := talk(waiting, err, "hello"), "shop-db.0@1 hello"; got != want {
		t.Errorf("a connection between the two: got %q, want %q", got, want)
	}
	if got := next.address(next.prepare("shop"), "db"); got != db {
		t.Errorf("the address of db: got %s, want %s as before", got, db)
	}
}
