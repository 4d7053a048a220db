package console

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/token"
)

// A Target is the cluster that a command is for. The zero Target is the agent of this machine.
type Target struct {
	Addresses []string          // of the API, to be tried in turn
	From      string            // what has decided: "--api", "ORCH_API" or "context NAME"
	Context   *contexts.Context // nil unless a context has decided
}

// IsCluster reports whether the cluster with that ID can be t. Only a context that has reached its cluster knows the ID.
func (t Target) IsCluster(id string) bool {
	return t.Context == nil || t.Context.Cluster == "" || t.Context.Cluster == id
}

// Contexts returns the file with the user's contexts.
func (env *Env) Contexts() contexts.File { return contexts.FileOf(env.Getenv) }

// Describe names t in a message.
func (t Target) Describe() string {
	switch {
	case t.Context != nil:
		return fmt.Sprintf("context %q", t.Context.Name)
	case t.From != "":
		return "the address in " + t.From
	}
	return "the cluster of this host"
}

// Dial returns a client for the addresses of t. Its errors say where they are from.
func (t Target) Dial(env *Env) (Client, error) {
	t.Addresses = slices.DeleteFunc(slices.Clone(t.Addresses), func(address string) bool { return address == "" })
	secret, err := t.Token(env)
	if err != nil {
		return nil, err
	}
	c, err := env.newClient(t, secret)
	if err != nil {
		return nil, exit.Usagef("%s: %s", t.From, err)
	}
	return c, nil
}

// Token returns the token for the API of t. A context has only its own: the one in the environment may be of another cluster.
func (t Target) Token(env *Env) (string, error) {
	if t.Context == nil {
		return token.ForAPI(env.Getenv)
	}
	if HasTokenVariable(env) {
		env.ReportOnce().Warnf("the token in the environment is not sent to %s, because it may belong to another cluster "+
			"(to save a token, run: orch context update %s --token-file FILE; for this host, use --context default)", t.From, t.Context.Name)
	}
	return t.Context.Token, nil
}

// HasTokenVariable reports whether ORCH_TOKEN or ORCH_TOKEN_FILE is set.
func HasTokenVariable(env *Env) bool {
	return env.Getenv("ORCH_TOKEN") != "" || env.Getenv("ORCH_TOKEN_FILE") != ""
}

// AnnounceWrites has the first write of c say which cluster it changes, if a context has decided that: the command line does not show it.
func (env *Env) AnnounceWrites(t Target, c Client) {
	if t.Context == nil {
		return
	}
	notice := func() string {
		address := cmp.Or(env.shared().answering.Load(), &t.Addresses[0])
		return fmt.Sprintf("Using %s (%s)", t.Describe(), *address)
	}
	env.shared().notice.Store(&notice)
	c.OnWrite(env.AnnounceContext)
}

// AnnounceContext says now which cluster the command changes, if a context has decided that. Writes call it by themselves. A command
// calls it before it asks the user whether to go on.
func (env *Env) AnnounceContext() {
	if notice := env.shared().notice.Load(); notice != nil {
		env.shared().announced.Do(func() { env.Report().Notef("%s", (*notice)()) })
	}
}
