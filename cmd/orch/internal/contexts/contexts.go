// Package contexts remembers clusters by name, in a file of the user. Which of them a command asks is decided in package cli.
package contexts

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// Default is the name of the context that is not stored: the agent of this machine.
const Default = "default"

// maxName is the number of characters that a name may have.
const maxName = 64

var validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.+-]*$`)

// A Context is a cluster with a name.
type Context struct {
	Name        string   `json:"name"`
	Description string   `json:"description,omitempty"`
	Addresses   []string `json:"addresses"`       // of the API, to be tried in turn
	Token       string   `json:"token,omitempty"` // for the API at these addresses, and at no others
	// Cluster is the ID of the cluster, once a node has answered. Addresses in other clusters are passed over.
	Cluster string `json:"cluster,omitempty"`
	// Nodes has the node at each address that orch install has seen, since a machine may have several names.
	Nodes map[string]api.NodeID `json:"nodes,omitempty"`
}

// Answered notes that a node of the cluster with that ID has answered at address, which is tried first from now on. It does nothing if c
// lacks the address or is for another cluster, as after an update by another process.
func (c *Context) Answered(address, cluster string) {
	i := slices.Index(c.Addresses, address)
	if i < 0 || c.Cluster != "" && c.Cluster != cluster {
		return
	}
	c.Cluster = cluster
	c.Addresses = slices.Concat(c.Addresses[i:], c.Addresses[:i])
}

// A Set is the contexts of a user.
type Set struct {
	Chosen   string    `json:"chosen,omitempty"`   // by orch context use; it may be Default
	Fallback string    `json:"fallback,omitempty"` // by orch install, for a machine without an agent where none is chosen
	Contexts []Context `json:"contexts"`           // by name
}

// CheckName returns a usage error unless a new context can have that name.
func CheckName(name string) error {
	switch {
	case name == Default:
		return &exit.UsageError{Text: "the default context is reserved for the local agent and cannot be changed",
			Hint: "choose another name"}
	case len(name) > maxName || !validName.MatchString(name):
		return exit.Usagef("invalid context name %.80q: use up to %d letters, digits and _.+-, starting with a letter or a digit",
			name, maxName)
	}
	return nil
}

// Get returns the context with that name, which is valid until the next Add or Remove, or an error that says that there is none.
func (s *Set) Get(name string) (*Context, error) {
	if c := s.find(func(c Context) bool { return c.Name == name }); c != nil {
		return c, nil
	}
	return nil, NotFound(name)
}

// NotFound returns the error for a name that no context has.
func NotFound(name string) error {
	return &exit.Fault{Err: fmt.Errorf("context %.80q not found", name), Code: exit.NotFound,
		Hint: "to list contexts, run: orch context ls"}
}

func (s *Set) find(wanted func(Context) bool) *Context {
	if i := slices.IndexFunc(s.Contexts, wanted); i >= 0 {
		return &s.Contexts[i]
	}
	return nil
}

// Has reports whether a context with that name is stored.
func (s *Set) Has(name string) bool {
	_, err := s.Get(name)
	return err == nil
}

// Add adds c, whose name has to be free.
func (s *Set) Add(c Context) {
	s.Contexts = append(s.Contexts, c)
	slices.SortFunc(s.Contexts, func(a, b Context) int { return cmp.Compare(a.Name, b.Name) })
}

// Remove removes a context. No other takes its place, since commands would then reach a cluster that the user does not expect.
func (s *Set) Remove(name string) {
	s.Contexts = slices.DeleteFunc(s.Contexts, func(c Context) bool { return c.Name == name })
	if s.Chosen == name {
		s.Chosen, s.Fallback = "", ""
	}
	if s.Fallback == name {
		s.Fallback = ""
	}
}

// freeName returns a name for a new context that is like wish.
func (s *Set) freeName(wish string) string {
	wish = strings.ToLower(wish)
	if CheckName(wish+"-999") != nil {
		wish = "cluster"
	}
	name := wish
	for n := 2; name == Default || s.Has(name); n++ {
		name = fmt.Sprint(wish, "-", n)
	}
	return name
}
