package volume_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// hasRead says that a node has read some tenths of a copy of 10 GiB.
func hasRead(node string, state api.VerificationState, tenths int64, damaged ...string) api.Verification {
	return api.Verification{Volume: "pgdata", Node: api.NodeID(node), NodeName: node, State: state,
		Read: tenths << 30, Size: 10 << 30, Damaged: len(damaged), Files: damaged}
}

func TestVolumeVerify(t *testing.T) {
	f := &clitest.Fake{Verified: []api.Verification{
		hasRead("n3", api.CopyReading, 1), hasRead("n2", api.CopyReading, 4), hasRead("n2", api.CopyReading, 5),
		hasRead("n3", api.CopyIntact, 10),
		hasRead("n2", api.CopyRepairing, 10, "base/1", "base/2"), hasRead("n2", api.CopyRepaired, 10, "base/1", "base/2"),
	}}
	clitest.Orch(f, "volume", "verify", "pgdata").Want(t, exit.Done).WantCalls(t, `verify pgdata on ""`).WantErr(t, `n3: read 10% of 10GiB
n2: read 40% of 10GiB
n2: checksums do not match for 2 files. Fetching the damaged data again:
  base/1
  base/2
`).WantOut(t, `VOLUME  NODE  STATE     READ   DAMAGED  REASON
pgdata  n2    repaired  10GiB  2
pgdata  n3    intact    10GiB  0
`)

	drawn := clitest.Call(f, clitest.Setup{Args: []string{"volume", "verify", "pgdata"}, Terminal: true}).Want(t, exit.Done,
		"n2  [===============               ]  read 50% of 10GiB", "  base/2\n")
	if !strings.HasSuffix(drawn.Err, "\x1b[2F\x1b[J") {
		t.Errorf("got %q, want the two bars removed at the end", drawn.Err)
	}

	var got []api.Verification
	testkit.Must(t,
		json.Unmarshal([]byte(clitest.Orch(f, "volume", "verify", "pgdata", "--node", "n2", "-o", "json").WantCalls(t,
			`verify pgdata on "n2"`).Out), &got))
	if len(got) != 2 || got[0].State != api.CopyRepaired || len(got[0].Files) != 2 {
		t.Errorf("got %+v as JSON, want the last report of each node", got)
	}
}

func TestVolumeVerifyFails(t *testing.T) {
	for name, tt := range map[string]struct {
		f    *clitest.Fake
		code int
		says string
	}{
		"a copy stays damaged": {&clitest.Fake{Verified: []api.Verification{hasRead("n2", api.CopyDamaged, 10, "base/1"),
			hasRead("n3", api.CopyIntact, 10)}},
			exit.Failed, "base/1"},
		"a copy cannot be read": {&clitest.Fake{Verified: []api.Verification{hasRead("n2", api.CopyUnverified, 0)}}, exit.Failed, ""},
		"the answer ends early": {&clitest.Fake{Verified: []api.Verification{hasRead("n2", api.CopyReading, 3)}},
			exit.Error, "before all copies were verified"},
		"there are no copies": {&clitest.Fake{Err: api.Errorf(api.VolumeNotFound, "volume pgdata has no snapshots because it has no copies")},
			exit.NotFound, "has no copies"},
	} {
		t.Run(name, func(t *testing.T) { clitest.Orch(tt.f, "volume", "verify", "pgdata").Want(t, tt.code, tt.says) })
	}
}
