package rights_test

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// checkedLabels has the labels with which a job can get something of others, each with a value that is refused.
var checkedLabels = map[string]string{
	api.LabelProject:          "ledger",
	api.LabelNetworks:         "ledger_default",
	api.LabelInternalNetworks: "proxy",
	api.LabelHostBindings:     "proxy=192.0.2.1",
	api.LabelVolumesFrom:      "shop-vpn",
	api.LabelPreStartOf:       "shop-vpn",
}

// freeLabels has the other names with the prefix "orch.", by the reason why any token may set them on its jobs.
var freeLabels = map[string]string{
	"only commands read it":                               `origin build pre-start manual run node-directory live-mounts`,
	"it is a detail of orch.pre-start.of":                 `pre-start.stops pre-start.image`,
	"it describes mounts, which are checked":              `like one-off`,
	"it affects the job's own ports and domains":          `expose guarded-paths former-auth-ports`,
	"it affects only how the job's own start is recorded": `command`,
	"it affects only the restarts of the job itself":      `try-once`,
	"it only adds a hint to a message":                    `read-only-copies`,
	"it is not a label":                                   `bash fish sock ignored refused`,

	"nodes set it in the engine, and container_labels refuses the prefix": `files cluster job life slot epoch task node boot template_hash
		lock resources ports stop_timeout signature healthcheck network.cluster network.node network.folder carrier path made keep
		anonymous shared engine volume`,
}

func label(key, value string) func(*api.Job) { return func(j *api.Job) { j.Labels[key] = value } }

// TestEveryLabelIsKnown fails for a new label in the source until it is decided who may set it.
func TestEveryLabelIsKnown(t *testing.T) {
	found := map[string]string{}
	literal := regexp.MustCompile("[\"`](orch\\.[\\w.-]+)[\"`=]")
	source := os.DirFS("../../..")
	testkit.Must(t, fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(source, path)
		for _, match := range literal.FindAllSubmatch(text, -1) {
			found[string(match[1])] = path
		}
		return err
	}))

	for _, names := range freeLabels {
		for name := range strings.FieldsSeq(names) {
			if found["orch."+name] == "" {
				t.Errorf("the source has no label orch.%s", name)
			}
			delete(found, "orch."+name)
		}
	}
	for name, path := range found {
		if checkedLabels[name] == "" {
			t.Errorf("the label %s in %s is new: decide who may set it, and add it to checkedLabels or freeLabels", name, path)
		}
	}
}

func TestCheckedLabelsAreRefused(t *testing.T) {
	c := example()
	c.Isolated = true
	want(t, "no label", c.CheckStore(ci, *job("shop", "new", on("proxy"))), "")
	for key, value := range checkedLabels {
		want(t, key, c.CheckStore(ci, *job("shop", "new", on("proxy"), label(key, value))), "token ci")
	}
}
