package main

import (
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	tests := map[string]struct {
		pkg  string
		imp  []string // of ours without the module, others whole
		deps []string // the same
		want string   // part of the fault; "" is none
	}{
		"allowed":             {pkg: "peer", imp: []string{"api", "peer/core", "runtime"}},
		"standard library":    {pkg: "gossip", imp: []string{"net/http"}},
		"cmd may all":         {pkg: "cmd/orch", imp: []string{"peer", "runtime/process", "api/rest"}},
		"driver in peer":      {pkg: "peer", imp: []string{"runtime/process"}, want: "peer must not import runtime/process"},
		"rest in peer":        {pkg: "peer", imp: []string{"api/rest"}, want: "peer must not import api/rest"},
		"nouns in gossip":     {pkg: "gossip", imp: []string{"api"}, want: "gossip must not import api"},
		"peer in scenarios":   {pkg: "scenarios/lab", imp: []string{"peer"}, want: "scenarios/lab must not import peer"},
		"mesh in the loop":    {pkg: "peer/loop", imp: []string{"peer/network/mesh"}, want: "must not import"},
		"volumes in the loop": {pkg: "peer/loop", imp: []string{"peer/volumes/replicate"}, want: "must not import"},
		"upward":              {pkg: "peer/state", imp: []string{"peer/volumes"}, want: "must not import"},
		"a harness in orch":   {pkg: "cmd/orch", imp: []string{"peer/peertest"}, want: "must not import"},
		"a new package":       {pkg: "peer/core/new", imp: []string{"peer/core/world"}},
		"http in api":         {pkg: "api", imp: []string{"net/http"}, want: "api must not import net/http"},
		"a module in api": {pkg: "api", imp: []string{"!github.com/sirupsen/logrus"},
			want: "api must not import github.com/sirupsen/logrus"},
		"go-units in api":    {pkg: "api", imp: []string{"!github.com/docker/go-units"}},
		"a lock in the core": {pkg: "peer/core", imp: []string{"sync"}, want: "peer/core must not import sync"},
		"a lock beside it":   {pkg: "peer", imp: []string{"sync", "peer/core"}},
		"libp2p far below": {pkg: "peer/core", deps: []string{"!github.com/libp2p/go-libp2p/core/peer"},
			want: "peer/core must not depend on github.com/libp2p/go-libp2p/core/peer"},
		"grpc in orch":    {pkg: "cmd/orch", deps: []string{"!" + grpc}, want: "only for tests"},
		"a log below":     {pkg: "peer/core", deps: []string{"!github.com/sirupsen/logrus"}},
		"unknown package": {pkg: "util", want: "util is in no layer"},

		"a utility of runtime under api": {pkg: "api/internal/redact", imp: []string{"runtime/util/timing"}, want: "import only each other"},
		"a utility of api in a driver":   {pkg: "runtime/docker/internal/engine", imp: []string{"api/mounterr"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			p := pkg{ImportPath: module + "/" + tt.pkg}
			for _, i := range tt.imp {
				p.Imports = append(p.Imports, full(i))
			}
			for _, i := range tt.deps {
				p.Deps = append(p.Deps, full(i))
			}
			got := strings.Join(check(p), "\n")
			if (tt.want == "") != (got == "") || !strings.Contains(got, tt.want) {
				t.Errorf("check(%s importing %v) = %q, want %q", tt.pkg, tt.imp, got, tt.want)
			}
		})
	}
}

// TestRun runs it over this very module: the layers must cover what is there.
func TestRun(t *testing.T) {
	t.Chdir("../..")
	faults, n, err := run()
	if err != nil {
		t.Fatal(err)
	}
	if n < 2 {
		t.Errorf("run saw %d packages, want all", n)
	}
	for _, f := range faults {
		t.Error(f)
	}
}

// full is the import path of one of our packages, of the standard library, or,
// after a "!", of another module.
func full(path string) string {
	if rest, ok := strings.CutPrefix(path, "!"); ok {
		return rest
	}
	if layerOf(path) != nil {
		return module + "/" + path
	}
	return path
}
