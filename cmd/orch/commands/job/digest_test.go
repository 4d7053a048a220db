package job_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

// An update with the same image is for what was pushed under its name.
func TestUpdateOfTheSameImage(t *testing.T) {
	for _, tt := range []struct {
		line, digest string // that of the job
		say          string
		keeps        bool // the digest stays as it is
	}{
		{"update -d web --image nginx:1", "sha256:a",
			"web is unchanged: no newer image was found for nginx:1\n", false},
		{"update -d web --image nginx:1", "",
			"web is unchanged. The digest of nginx:1 is unknown, so each node runs its local image with that name\n", false},
		{"update -d web -e A=1", "sha256:a", "web is up to date\n", true},
		{"update -d web -e A=1", "", "web is up to date\n", true},
	} {
		f, _ := rollingWeb()
		f.JobList[0].Digest = tt.digest
		var sent api.Job
		var o api.WriteOptions
		f.OnPut = func(job api.Job, with api.WriteOptions) api.Written {
			sent, o = job, with
			return api.Written{Job: f.JobList[0], Existed: true}
		}
		got := clitest.Orch(f, strings.Fields(tt.line)...)
		if got.Code != 0 || !strings.HasSuffix(got.Err, tt.say) {
			t.Errorf("%s: got %s, want to be told %q", tt.line, got.Text(), tt.say)
		}
		if o.KeepDigest != tt.keeps || tt.keeps && sent.Digest != tt.digest || !tt.keeps && sent.Digest != "" {
			t.Errorf("%s: sent the digest %q with %+v, want it kept: %t", tt.line, sent.Digest, o, tt.keeps)
		}
	}
}

// A job file can name a digest, which is for the image in the file only.
func TestRunWithADigest(t *testing.T) {
	digest := "sha256:" + strings.Repeat("9f", 32)
	file := clitest.Save(t, `{"name":"web","image":"nginx:1","digest":"`+digest+`"}`)
	for image, want := range map[string]string{"": digest, "nginx:2": ""} {
		f := clitest.NewCluster(nil)
		got := clitest.Orch(f, strings.Fields("run -d -f "+file+" "+image)...)
		if got.Code != 0 || len(f.JobList) != 1 || f.JobList[0].Digest != want {
			t.Errorf("run with the image %q: got %s and the jobs %+v, want the digest %q", image, got.Text(), f.JobList, want)
		}
	}
}
