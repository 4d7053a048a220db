package api_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestParseGPUs(t *testing.T) {
	good := map[string]api.GPUs{
		"": {}, "0": {}, "all": {Count: api.AllGPUs}, "-1": {Count: api.AllGPUs}, "2": {Count: 2}, "count=2": {Count: 2},
		"device=1":                       {IDs: []string{"1"}},
		`"device=0,GPU-3a"`:              {IDs: []string{"0", "GPU-3a"}},
		"driver=nvidia":                  {Count: 1, Driver: "nvidia"},
		`all,"capabilities=gpu,compute"`: {Count: api.AllGPUs, Capabilities: []string{"compute"}},
	}
	bad := []string{"some", "-2", "size=3", "2,device=0", `"`, "device=0,2"}
	checkParse(t, api.ParseGPUs, good, bad)
}

// A node has to have as many GPUs as a task uses, and those that it names.
func TestNodesWithoutGPUs(t *testing.T) {
	const none, two = "has no GPU for containers", "has 2 GPUs for containers, and the job needs "
	for _, tt := range []struct {
		gpus string
		has  int
		want string
	}{
		{"", 0, ""}, {"all", 0, none}, {"all", 2, ""}, {"1", 0, none}, {"2", 2, ""}, {"3", 2, two + "3"},
		{"device=1", 2, ""}, {"device=2", 2, two + "3"}, {"device=GPU-3a", 2, ""},
	} {
		j := api.NewJob()
		var err error
		j.GPUs, err = api.ParseGPUs(tt.gpus)
		if err != nil {
			t.Fatal(err)
		}
		if got := j.Misfit(api.Traits{GPUs: tt.has}); got != tt.want {
			t.Errorf("with --gpus %s, a node with %d GPUs %q, want %q", tt.gpus, tt.has, got, tt.want)
		}
	}
}

func TestOnlyGPUsNeedNoAllowance(t *testing.T) {
	for gpus, want := range map[string]string{
		"all": "", "device=GPU-3a": "", "driver=cdi,device=nvidia.com/gpu=all": "",
		"driver=cdi,device=example.test/disk=one":               api.AllowDevices,
		"device=example.test/gpu/disk=one":                      api.AllowDevices,
		`driver=cdi,"device=amd.com/gpu=0,example.test/disk=1"`: api.AllowDevices,
	} {
		j := api.NewJob()
		var err error
		j.GPUs, err = api.ParseGPUs(gpus)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(j.Access().Needs(), ","); got != want {
			t.Errorf("--gpus %s needs %q, want %q", gpus, got, want)
		}
	}
}

// The hash is the one that the third release has stored for such a job.
func TestCDIDeviceKeepsItsTemplateHash(t *testing.T) {
	j := api.NewJob()
	j.GPUs = api.GPUs{Driver: "cdi", IDs: []string{"example.test/disk=one"}}
	if got, want := j.TemplateHash(0), "7821c3419590"; got != want {
		t.Errorf("the template hash is %s, want %s", got, want)
	}
}
