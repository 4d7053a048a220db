package contexts_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
)

// machines returns those with the addresses in words. The node of USER@HOST is HOST.
func machines(words string) (all []contexts.Machine) {
	for address := range strings.FieldsSeq(words) {
		_, host, _ := strings.Cut(address, "@")
		all = append(all, contexts.Machine{Address: address, Node: api.NodeID(host)})
	}
	return all
}

func TestInstallAndUninstall(t *testing.T) {
	var s contexts.Set
	want := func(step, want string) {
		t.Helper()
		got := "fallback " + s.Fallback
		for _, c := range s.Contexts {
			got += fmt.Sprintf("; %s %s", c.Name, strings.Join(c.Addresses, " "))
		}
		if got != want {
			t.Fatalf("%s: got %q, want %q", step, got, want)
		}
	}
	install := func(cluster, name, members, joined string) {
		s.Install(contexts.Installation{Cluster: cluster, Name: name, Members: machines(members), Joined: machines(joined)})
	}
	install("A", "one", "root@a", "root@b")
	want("the first cluster", "fallback one; one root@a root@b")
	install("A", "b", "admin@b", "root@c")
	want("a machine is added through another login", "fallback one; one root@a admin@b root@c")
	install("B", "one", "root@d", "")
	want("a second cluster", "fallback one; one root@a admin@b root@c; one-2 root@d")
	install("A", "one", "root@a", "root@d")
	want("it joins the first", "fallback one; one root@a admin@b root@c root@d")
	install("C", "default", "root@c", "")
	want("a machine is installed anew", "fallback one; default-2 root@c; one root@a admin@b root@d")
	s.Add(contexts.Context{Name: "mine", Addresses: []string{"root@e"}})
	install("D", "e", "root@e", "root@f")
	s.Uninstall(machines("root@b root@c")...)
	want("a context of the user grows, and machines go", "fallback one; mine root@e root@f; one root@a root@d")
	install("E", "one", "root@a", "root@d")
	want("all machines of a cluster are installed anew", "fallback one; mine root@e root@f; one root@a root@d")
	s.Uninstall(machines("root@a root@d")...)
	want("that cluster ends", "fallback ; mine root@e root@f")

	s.Fallback = "mine"
	s.Install(contexts.Installation{Cluster: "F", Name: "e", Members: machines("root@e"), Joined: machines("root@g"), Succeeds: "mine"})
	want("a cluster is restored on a surviving machine", "fallback e; e root@e root@g; mine root@f")
	s.RemoveNode("g")
	s.RemoveNode("f")
	want("nodes are removed, but no context", "fallback e; e root@e; mine root@f")
}

func add(t *testing.T, f contexts.File, name string) {
	t.Helper()
	err := f.Edit(func(s *contexts.Set) error {
		s.Add(contexts.Context{Name: name, Addresses: []string{"a:1"}})
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestEditsTakeTurns(t *testing.T) {
	f := contexts.File(filepath.Join(t.TempDir(), "new/orch/contexts.json"))
	var editors sync.WaitGroup
	for i := range 8 {
		editors.Go(func() { add(t, f, fmt.Sprint("c", i)) })
	}
	editors.Wait()
	if s, err := f.Read(); len(s.Contexts) != 8 {
		t.Errorf("got %d contexts (%v), want 8", len(s.Contexts), err)
	}
}

func TestAFileAsPeopleKeepIt(t *testing.T) {
	dir := t.TempDir()
	kept, link := filepath.Join(dir, "kept"), filepath.Join(dir, "link")
	_ = os.WriteFile(kept, []byte("\ufeff{\"contexts\": [{\"name\": \"old\", \"addresses\": [\"a:1\"]}]}\r\n"), 0o600)
	_ = os.Symlink(kept, link)
	add(t, contexts.File(link), "new")
	if s, err := contexts.File(kept).Read(); !s.Has("old") || !s.Has("new") {
		t.Errorf("behind the link: got %v, %v, want old and new", s, err)
	}
	_ = os.WriteFile(kept, []byte(`{"contexts": [{"name": "old"}]}`), 0o600)
	if _, err := contexts.File(kept).Read(); err == nil {
		t.Error("a context without an address: got no error, want one, or it would stand for this machine")
	}
}

func TestSudoLeavesTheFileToItsUser(t *testing.T) {
	home := t.TempDir()
	const uid = 1234
	owner := os.Geteuid()
	if os.Chown(home, uid, uid) == nil { // as root
		owner = uid
	}
	f := contexts.FileOf(func(key string) string { return map[string]string{"HOME": home}[key] })
	add(t, f, "prod")
	for path := string(f); path != home; path = filepath.Dir(path) {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := int(info.Sys().(*syscall.Stat_t).Uid); got != owner {
			t.Errorf("%s: got the owner %d, want %d", path, got, owner)
		}
	}
}
