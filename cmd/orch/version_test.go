package main

import (
	"runtime/debug"
	"testing"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/gossip/wire"
)

func TestCommitOf(t *testing.T) {
	for _, c := range []struct{ module, revision, want string }{
		{"(devel)", "", ""},
		{"v0.4.0", "", ""},
		{"v0.4.0", "1a2b3c4d", "1a2b3c4d"},
		{"v0.0.0-20260102030405-1a2b3c4d5e6f", "", "1a2b3c4d5e6f"},
		{"v0.4.1-0.20260102030405-1a2b3c4d5e6f", "", "1a2b3c4d5e6f"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.module}}
		if c.revision != "" {
			info.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: c.revision}}
		}
		if got := commitOf(info); got != c.want {
			t.Errorf("module %s, revision %q: got commit %q, want %q", c.module, c.revision, got, c.want)
		}
	}
}

// Package rest may not import package wire, so it repeats the number.
func TestAPIAnnouncesTheNewestProtocol(t *testing.T) {
	if rest.Protocol != wire.MaxVersion {
		t.Errorf("got the protocol %d in the Orch-View header, want %d", rest.Protocol, wire.MaxVersion)
	}
}
