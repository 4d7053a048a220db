package lab

import (
	"context"
	"errors"
	"fmt"
)

// A Place says where on a lab's [Internet] a node is.
type Place string

// The places of nodes.
const (
	Public Place = "public" // a server with a public address
	Cloud  Place = "cloud"  // a server that does not know its public address: see [Internet.AddCloudServer]
	Home1  Place = "home1"  // behind a usual router
	Home2  Place = "home2"  // behind a strict router: see [Internet.AddHome]
)

// Places returns the usual places of so many nodes. Two are public, or one if there are fewer than four. Of the others, the
// first half is in [Home1] and the rest in [Home2].
func Places(nodes int) []Place {
	public := 2
	if nodes < 4 {
		public = 1
	}
	places := make([]Place, nodes)
	for i := range places {
		switch {
		case i < public:
			places[i] = Public
		case i < public+(nodes-public+1)/2:
			places[i] = Home1
		default:
			places[i] = Home2
		}
	}
	return places
}

// Internet returns the network of a lab with [Config.Places], or nil.
func (l *Lab) Internet() *Internet { return l.internet }

// Home returns the router of [Home1] or [Home2]. It is nil in a lab without [Config.Places].
func (l *Lab) Home(p Place) *Router { return l.homes[p] }

// openInternet makes the lab's internet with both homes.
func (l *Lab) openInternet(ctx context.Context) (err error) {
	l.internet, err = NewInternet(ctx)
	if err != nil {
		return err
	}
	l.homes = map[Place]*Router{}
	for _, p := range []Place{Home1, Home2} {
		l.homes[p], err = l.internet.AddHome(ctx, string(p), p == Home2)
		if err != nil {
			return errors.Join(err, l.internet.Close())
		}
	}
	return nil
}

// plugInAt connects the node's network namespace to the lab's internet.
func (n *Node) plugInAt(ctx context.Context, p Place) (err error) {
	in := n.lab.internet
	n.Place = p
	n.home = n.lab.homes[p]
	n.sw = in.sw
	switch p {
	case Public:
		n.public, err = in.AddServer(ctx, n.ns.pid(), n.Name)
		n.host = n.public
	case Cloud:
		n.public, n.host, err = in.AddCloudServer(ctx, n.ns.pid(), n.Name)
	case Home1, Home2:
		n.sw = n.home.lan
		n.host, err = n.home.Connect(ctx, n.ns.pid(), n.Name)
	default:
		err = fmt.Errorf("unknown network location %q for %s", p, n.Name)
	}
	return err
}

// Addr returns the IP address of the node's interface.
func (n *Node) Addr() string { return n.host }

// PublicAddr returns the IP address that the internet sees of the node: its own, or that of its router. It is "" in a lab without
// [Config.Places].
func (n *Node) PublicAddr() string {
	if n.home != nil {
		return n.home.Addr()
	}
	return n.public
}

// Linked reports whether packets can pass between two nodes without a relay. They cannot between two homes.
func Linked(a, b *Node) bool { return a.home == nil || b.home == nil || a.home == b.home }
