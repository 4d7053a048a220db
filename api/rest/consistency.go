package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
)

// headerConsistency is "ordered" or "unordered; reason=timeout" in a response. In a read, "local" asks for the node's own view.
const (
	headerConsistency = "Orch-Consistency"
	consistencyLocal  = "local"
)

// kind returns the type of object that requests for the route name, or 0 if they are not ordered.
func (rt route) kind() consistency.Kind {
	under := func(prefix string) bool { return strings.HasPrefix(rt.path, prefix) }
	switch {
	case rt.write, under(pathJob), under("/v1/tasks"), under("/v1/services/"), under("/v1/logs"):
		return consistency.Job
	case under("/v1/secrets/"):
		return consistency.Secret
	case under("/v1/projects/"):
		return consistency.Project
	}
	return 0
}

// looksUpItself reports whether the node makes the route's lookup as a part of the request, so that an earlier one would only cost a
// round trip.
func (rt route) looksUpItself() bool {
	if rt.kind() == consistency.Job {
		return rt.write || rt.id == waitJob.id || rt.id == planJob.id
	}
	return !isRead(rt.method)
}

// lookUpAndPermit brings what a request names up to date, and checks the caller's rights to it.
func (s *Server) lookUpAndPermit(rt route, r *http.Request) error {
	node, isNode := s.cfg.Service.(consistency.Node)
	if !isNode || rt.kind() == 0 {
		return s.permit(rt, r)
	}

	// A refusal needs a lookup in any case, since it may rest on an old view.
	if rt.looksUpItself() && s.permit(rt, r) == nil {
		return nil
	}

	query := r.URL.Query()
	names := strings.SplitN(cmp.Or(pathName(r), query.Get("job"), query.Get("name")), ",", maxNames+1)
	for i, name := range names {
		if task, err := api.ParseTaskID(name); err == nil && rt.kind() == consistency.Job {
			names[i] = task.Job
		}
	}
	slices.Sort(names)
	node.LookUp(r.Context(), rt.kind(), slices.Compact(names)...)
	return s.permit(rt, r)
}

// findToken returns the valid API token with the given value. Another node may have just created a token that this node does not know.
func (s *Server) findToken(r *http.Request, value string) (api.Token, bool) {
	token, found := s.cfg.Tokens(value)
	node, isNode := s.cfg.Service.(consistency.Node)
	if found || !isNode {
		return token, found
	}

	node.LookUpTokens(r.Context())
	return s.cfg.Tokens(value)
}

// setOutcome sets the headers that tell whether a request was ordered, and how safely its writes are stored.
func setOutcome(h http.Header, status int, outcome consistency.Outcome) {
	if outcome.Unordered != "" {
		h.Set(headerConsistency, "unordered; reason="+string(outcome.Unordered))
	} else if outcome.LookedUp {
		h.Set(headerConsistency, "ordered")
	}

	hasWritten := outcome.Durability.Wanted > 0 && status < http.StatusBadRequest
	if hasWritten && h.Get(headerDurable) == "" { // a job's write reports the job's own record
		setDurability(h, outcome.Durability)
	}
}

// ReadLocally makes all later reads return the responding node's own view, which may lack a write that another node has just acknowledged.
func (c *Client) ReadLocally() { c.readsLocally.Store(true) }

// Durability returns how safely the least safe of the client's writes was stored, or the zero value if no node has reported any. It leaves
// out job writes, which return their own durability, and the locks and releases that accompany every deploy.
func (c *Client) Durability() api.Durability { return c.writes.Outcome().Durability }

// noteDurability remembers what a response of the route says for [Client.Durability].
func (c *Client) noteDurability(rt route, h http.Header) {
	if rt.write || rt.kind() == consistency.Project || h.Get(headerDurable) == "" {
		return
	}
	written := getWritten(h)
	c.writes.NoteWrite(api.Durability{Disks: written.Disks, Wanted: written.Wanted})
}
