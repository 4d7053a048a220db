package presence

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hashicorp/serf/serf"

	"github.com/exitae337/orchestergo/gossip/members"
)

// A roster has the members in the two forms in which callers want them. It is immutable. It is made when it is first needed after a change,
// since members are read far more often than they change.
type roster struct {
	all    []members.Member          // sorted by ID and start
	newest map[string]members.Member // by ID, see members.Newest
}

// roster returns the members as they are now.
func (m *Membership) roster() *roster {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cached == nil {
		all := m.counted(m.members)
		slices.SortFunc(all, func(a, b members.Member) int {
			return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Started, b.Started), cmp.Compare(a.Boot, b.Boot))
		})
		m.cached = &roster{all, members.Newest(all)}
	}
	return m.cached
}

// Members returns all boots of all nodes that Serf knows, this node included, sorted by ID and start. Other boots
// that are excluded as clones are left out. The caller may change the slice, but not the tags.
func (m *Membership) Members() []members.Member { return slices.Clone(m.roster().all) }

// Newest returns the result of [members.Newest] for Members. The caller must not change it.
func (m *Membership) Newest() map[string]members.Member { return m.roster().newest }

// counted returns the boots in all that count as members: this one, and the others unless they are excluded as
// clones.
func (m *Membership) counted(all map[string]members.Member) []members.Member {
	out := make([]members.Member, 0, len(all))
	for _, mem := range all {
		if !mem.CloneStatus.Excluded() || m.isThisBoot(mem) {
			out = append(out, mem)
		}
	}
	return out
}

// updateTags stores the new tags of the members in an event of Serf, and calls cfg.OnTags if any differ. It reports whether that was all:
// if not, something else has changed that connections and routes may depend on, and the caller has to read all members.
func (m *Membership) updateTags(updated []serf.Member) (complete bool) {
	m.refreshMu.Lock() // or a refresh that has read older tags could store them afterwards
	defer m.refreshMu.Unlock()
	for _, s := range updated {
		mem, ok := parseMember(s)
		m.mu.Lock()
		old, known := m.members[s.Name]
		before := old.Tags
		old.Tags = mem.Tags
		complete = ok && known && old.Equal(mem) && before[members.TagName] == mem.Tags[members.TagName]
		changed := complete && !maps.Equal(before, mem.Tags)
		if changed {
			m.revisions++
			old.Revision = m.revisions
			m.members[s.Name], m.cached = old, nil
		}
		m.mu.Unlock()
		if !complete {
			return false
		}
		if changed {
			m.cfg.OnTags(before, mem.Tags)
		}
	}
	return true
}
