package change_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func plainVolume() api.Volume { return api.Volume{Type: "volume", Source: "data", Target: "/data"} }

// An engine never changes a volume, so a job that asks for other options would go on with the old ones.
func TestAVolumeThatExistsIsNotChanged(t *testing.T) {
	disk := api.Volume{Type: "volume", Source: "data", Target: "/data",
		Driver: "local-persist", Options: map[string]string{"mountpoint": "/data"}}
	external := plainVolume()
	external.External = true
	for name, tt := range map[string]struct {
		next  api.Volume
		fresh bool     // as a new job
		want  []string // in the refusal; nil if there is none
	}{
		"the same":                 {next: nodetest.CIFS("10.0.0.1", "hush")},
		"another address":          {next: nodetest.CIFS("10.0.0.2", "hush"), want: []string{"data", "addr=10.0.0.1", "addr=10.0.0.2"}},
		"another address, new job": {next: nodetest.CIFS("10.0.0.2", "hush"), fresh: true, want: []string{"addr=10.0.0.1", "addr=10.0.0.2"}},
		"another password":         {next: nodetest.CIFS("10.0.0.1", "quiet"), want: []string{"password"}},
		"another driver": {next: disk,
			want: []string{"the volume has device=//nas/db driver=local o=addr", "specifies driver=local-persist mountpoint=/data"}},
		"no options":             {next: plainVolume(), want: []string{"type=cifs, but the job specifies no such options"}},
		"what there is":          {next: external},
		"what there is, new job": {next: plainVolume(), fresh: true},
		"another volume": {next: api.Volume{Type: "volume", Source: "data2",
			Target: "/data", Options: map[string]string{"type": "nfs"}}},
	} {
		v := nodetest.NewVolumeNode(t)
		spec := v.Table.Job("db").Spec
		spec.Volumes = []api.Volume{nodetest.CIFS("10.0.0.1", "hush")}
		r, err := nodetest.NextRecord(v.Core, change.Replace(spec, api.WriteOptions{}), v.Now)
		if err != nil {
			t.Fatal(err) // nobody has made the volume yet
		}
		v.Take(*r)
		v.Take(gossip.Record{Key: "v/data/engineOfB", Stamp: gossip.Stamp{Major: 5, Minor: 1, Writer: "b.b2"},
			Value: []byte(
				`{"node":"b","made":7,"shared":true,"driver":"local","options":{"type":"cifs","device":"//nas/db","o":"addr=10.0.0.1,username=me,password=hush"}}`)})
		spec.Volumes = []api.Volume{tt.next}
		ch := change.Replace(spec, api.WriteOptions{})
		if tt.fresh {
			spec.Name = "db2"
			ch = change.Create(spec, api.WriteOptions{})
		}
		_, err = nodetest.NextRecord(v.Core, ch, v.Now)
		if (api.CodeOf(err) == api.VolumeDiffers) != (tt.want != nil) {
			t.Errorf("%s: %v", name, err)
		}
		for _, word := range tt.want {
			if err != nil && !strings.Contains(err.Error(), word) {
				t.Errorf("%s: %q does not say %q", name, err, word)
			}
		}
		if err != nil && (strings.Contains(err.Error(), "hush") || strings.Contains(err.Error(), "quiet")) {
			t.Errorf("%s: %q has a password", name, err)
		}
	}
}
