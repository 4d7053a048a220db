package main

import (
	"path"
	"slices"
	"strings"
)

// The layers, from the bottom up. A package may import those of its own layer, and of all layers that this rests on,
// directly or not. Tests may import anything. A pattern that ends in "/..." includes the packages below it, and the
// longest pattern wins. Whatever their layer, the packages under api import only each other.
var (
	// No I/O.
	pauses    = newLayer("pauses", "runtime/util/timing")
	paths     = newLayer("paths", "api/urlpath")
	types     = newLayer("types", "api", "api/consistency", "runtime").on(pauses, paths)
	protocols = newLayer("protocols", "gossip", "gossip/ipscope", "gossip/members", "gossip/wire").on(pauses)
	auction   = newLayer("auction", "bidding", "bidding/room").on(types, protocols)
	core      = newLayer("core", "peer/core/...").on(auction)

	// I/O that knows nothing of a node.
	utilities = newLayer("utilities", "api/certs", "api/mounterr", "api/sanitize", "api/text", "runtime/util/...", "runtime/oci")
	streams   = newLayer("streams", "api/attach").on(types)
	httpAPI   = newLayer("HTTP", "api/...").on(streams, utilities)
	links     = newLayer("links", "gossip/...").on(protocols, utilities)
	drivers   = newLayer("drivers", "runtime/...").on(types, utilities)
	transfer  = newLayer("volume transfer", "peer/volumes/...").on(types, links)

	// A node.
	state    = newLayer("state", "peer/...", "bidding/auctions").on(core, links, streams)
	loop     = newLayer("loop", "peer/loop").on(state)
	volumes  = newLayer("volumes", "peer/volumes").on(state, transfer)
	network  = newLayer("network", "peer/network/...").on(state)
	monitor  = newLayer("monitor", "peer/monitor/...").on(network)
	requests = newLayer("requests", "peer/requests/...").on(monitor)
	node     = newLayer("node", "peer").on(loop, volumes, requests)

	// Programs. The lab sees nodes only from outside, and the simulator only their core.
	lab       = newLayer("lab", "scenarios/...").on(httpAPI, auction, links)
	simulator = newLayer("simulator", "scenarios/tests/sim/...").on(core)
	commands  = newLayer("commands", "cmd/...").on(node, drivers, lab)

	// Only tests import these packages, and those whose names end in "test".
	support = newLayer("test support", "api/testkit", "gossip/transport/memnet", "runtime/fake", "scenarios/tests/rig").on(commands, simulator)
)

// layers has the layer of each pattern.
var layers = map[string]*layer{}

// A layer is a set of packages that may import each other.
type layer struct {
	name  string
	below []*layer
}

func newLayer(name string, patterns ...string) *layer {
	l := &layer{name: name}
	for _, p := range patterns {
		layers[p] = l
	}
	return l
}

// on says which layers l rests on, and returns l.
func (l *layer) on(below ...*layer) *layer {
	l.below = below
	return l
}

// mayImport reports whether other is l, or lies below it.
func (l *layer) mayImport(other *layer) bool {
	return l == other || slices.ContainsFunc(l.below, func(b *layer) bool { return b.mayImport(other) })
}

// layerOf returns the layer of a package of this module, or nil.
func layerOf(pkg string) *layer {
	if strings.HasSuffix(pkg, "test") {
		return support
	}
	if l := layers[pkg]; l != nil {
		return l
	}
	for dir := pkg; dir != "."; dir = path.Dir(dir) {
		if l := layers[dir+"/..."]; l != nil {
			return l
		}
	}
	return nil
}

// within reports whether pkg is dir, or lies below it.
func within(pkg, dir string) bool { return strings.HasPrefix(pkg+"/", dir+"/") }
