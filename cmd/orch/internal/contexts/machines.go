package contexts

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A Machine is one that orch install or orch uninstall has logged in to.
type Machine struct {
	Address string     // ssh://USER@HOST
	Node    api.NodeID // "" if it is no node
}

// An Installation is a cluster after orch install.
type Installation struct {
	Cluster string    // its ID
	Name    string    // for a new context
	Members []Machine // those that were in it before, or have begun it
	Joined  []Machine
	// Succeeds names a context that loses machines to the cluster, and whose own cluster does not respond, as after a restore. If that
	// context is the default, the new one takes its place.
	Succeeds string
}

// Install notes the machines of a cluster in its context, which it makes if there is none, and returns the name of that. The first
// context of all becomes the fallback. The contexts of other clusters lose the machines, as with
// [Set.Uninstall].
func (s *Set) Install(in Installation) (name string, removed []string) {
	machines := slices.Concat(in.Members, in.Joined)
	own := s.find(func(c Context) bool { return c.Cluster == in.Cluster && len(c.Nodes) > 0 })
	if own == nil { // one that a user has made, but not one that has only other addresses, and perhaps fewer rights
		own = s.find(func(c Context) bool {
			mayBeIt := c.Cluster == "" || c.Cluster == in.Cluster
			return mayBeIt && slices.ContainsFunc(in.Members, c.Has)
		})
	}
	if own != nil {
		name = own.Name
		own.Cluster = in.Cluster
	}
	chosen, fallback := s.Chosen, s.Fallback
	removed = s.drop(machines, func(c Context) bool { return c.Cluster != in.Cluster && c.Cluster != "" })
	if name == "" {
		name = s.freeName(in.Name)
		if len(s.Contexts) == 0 {
			s.Fallback = name
		}
		s.Add(Context{Name: name, Cluster: in.Cluster})
	}

	// Commands keep reaching the machines of a default context that is of no more use.
	isReplaced := func(other string) bool {
		return other != "" && (other == in.Succeeds || slices.Contains(removed, other))
	}
	if isReplaced(chosen) {
		s.Chosen = name
	}
	if isReplaced(fallback) {
		s.Fallback = name
	}

	own, _ = s.Get(name) // it was found or added above
	for _, m := range machines {
		own.add(m)
	}
	return name, removed
}

// Uninstall takes machines out of all contexts. It removes the contexts that have no address then, and returns their names.
func (s *Set) Uninstall(machines ...Machine) (removed []string) {
	return s.drop(machines, func(Context) bool { return true })
}

// RemoveNode takes the machine of a node out of all contexts that have another address, and reports whether that changed any.
func (s *Set) RemoveNode(id api.NodeID) (changed bool) {
	machine := Machine{Node: id}
	for i := range s.Contexts {
		c := &s.Contexts[i]
		if c.Has(machine) && len(c.AddressesWithout([]Machine{machine})) > 0 {
			c.remove(machine)
			changed = true
		}
	}
	return changed
}

// drop is like Uninstall for the contexts that from selects.
func (s *Set) drop(machines []Machine, from func(Context) bool) (removed []string) {
	for i := range s.Contexts {
		c := &s.Contexts[i]
		if !from(*c) {
			continue
		}
		for _, m := range machines {
			c.remove(m)
		}
		if len(c.Addresses) == 0 {
			removed = append(removed, c.Name)
		}
	}
	for _, name := range removed {
		s.Remove(name)
	}
	return removed
}

// isAt reports whether m is the machine at an address of c.
func (c Context) isAt(address string, m Machine) bool {
	return address == m.Address || m.Node != "" && c.Nodes[address] == m.Node
}

// Has reports whether m is at one of the addresses of c.
func (c Context) Has(m Machine) bool {
	return slices.ContainsFunc(c.Addresses, func(address string) bool { return c.isAt(address, m) })
}

// AddressesWithout returns the addresses of c at which none of the machines is.
func (c Context) AddressesWithout(machines []Machine) []string {
	return slices.DeleteFunc(slices.Clone(c.Addresses), func(address string) bool {
		return slices.ContainsFunc(machines, func(m Machine) bool { return c.isAt(address, m) })
	})
}

// add gives c the address of m, in the place of an earlier one of that node: the latest login is known to work.
func (c *Context) add(m Machine) {
	if i := slices.IndexFunc(c.Addresses, func(address string) bool { return c.isAt(address, m) }); i < 0 {
		c.Addresses = append(c.Addresses, m.Address)
	} else if !slices.Contains(c.Addresses, m.Address) {
		delete(c.Nodes, c.Addresses[i])
		c.Addresses[i] = m.Address
	}
	if c.Nodes == nil {
		c.Nodes = map[string]api.NodeID{}
	}
	c.Nodes[m.Address] = m.Node
}

func (c *Context) remove(m Machine) {
	c.Addresses = slices.DeleteFunc(c.Addresses, func(address string) bool { return c.isAt(address, m) })
	maps.DeleteFunc(c.Nodes, func(address string, _ api.NodeID) bool { return !slices.Contains(c.Addresses, address) })
}
