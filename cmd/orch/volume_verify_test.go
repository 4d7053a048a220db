package main

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func (f *fake) VerifyVolume(_ context.Context, name, node string, each func(api.Verification) error) error {
	f.did("verify %s on %q", name, node)
	for _, v := range f.verified {
		if err := each(v); err != nil {
			return err
		}
	}
	return f.err
}

// hasRead says that a node has read some tenths of a copy of 10 GiB.
func hasRead(node string, state api.VerificationState, tenths int64, damaged ...string) api.Verification {
	return api.Verification{Volume: "pgdata", Node: api.NodeID(node), NodeName: node, State: state,
		Read: tenths << 30, Size: 10 << 30, Damaged: len(damaged), Files: damaged}
}

func TestVolumeVerify(t *testing.T) {
	f := &fake{verified: []api.Verification{
		hasRead("n3", api.CopyReading, 1), hasRead("n2", api.CopyReading, 4), hasRead("n2", api.CopyReading, 5),
		hasRead("n3", api.CopyIntact, 10),
		hasRead("n2", api.CopyRepairing, 10, "base/1", "base/2"), hasRead("n2", api.CopyRepaired, 10, "base/1", "base/2"),
	}}
	orch(f, "volume", "verify", "pgdata").want(t, exit.Done).wantCalls(t, `verify pgdata on ""`).wantErr(t, `n3: read 10% of 10GiB
n2: read 40% of 10GiB
n2: checksums do not match for 2 files. What differs is fetched again:
  base/1
  base/2
`).wantOut(t, `VOLUME  NODE  STATE     READ   DAMAGED  REASON
pgdata  n2    repaired  10GiB  2
pgdata  n3    intact    10GiB  0
`)

	drawn := call(f, setup{args: []string{"volume", "verify", "pgdata"}, terminal: true}).want(t, exit.Done,
		"n2  [===============               ]  read 50% of 10GiB", "  base/2\n")
	if !strings.HasSuffix(drawn.err, "\x1b[2F\x1b[J") {
		t.Errorf("got %q, want the two bars removed at the end", drawn.err)
	}

	var got []api.Verification
	testkit.Must(t,
		json.Unmarshal([]byte(orch(f, "volume", "verify", "pgdata", "--node", "n2", "-o", "json").wantCalls(t,
			`verify pgdata on "n2"`).out), &got))
	if len(got) != 2 || got[0].State != api.CopyRepaired || len(got[0].Files) != 2 {
		t.Errorf("got %+v as JSON, want the last report of each node", got)
	}
}

func TestVolumeVerifyFails(t *testing.T) {
	for name, tt := range map[string]struct {
		f    *fake
		code int
		says string
	}{
		"a copy stays damaged": {&fake{verified: []api.Verification{hasRead("n2", api.CopyDamaged, 10, "base/1"),
			hasRead("n3", api.CopyIntact, 10)}},
			exit.Failed, "base/1"},
		"a copy cannot be read": {&fake{verified: []api.Verification{hasRead("n2", api.CopyUnverified, 0)}}, exit.Failed, ""},
		"the answer ends early": {&fake{verified: []api.Verification{hasRead("n2", api.CopyReading, 3)}},
			exit.Error, "before all copies were read"},
		"there are no copies": {&fake{err: api.Errorf(api.VolumeNotFound, "volume pgdata has no copies")},
			exit.NotFound, "has no copies"},
		"an earlier release": {&fake{err: api.Errorf(api.NotFound, "no such path"), view: api.View{Name: "n1"}, seen: true},
			exit.Error, "upgrade orch on n1"},
	} {
		t.Run(name, func(t *testing.T) { orch(tt.f, "volume", "verify", "pgdata").want(t, tt.code, tt.says) })
	}
}
