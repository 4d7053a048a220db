package browser_test

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestVolumes sees a volume of Docker come and go. The tests of package dashboard have volumes with copies.
func TestVolumes(t *testing.T) {
	t.Parallel()
	dockertest.Client(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, cluster := openBrowser(ctx, t), startLab(ctx, t, 1, lab.Config{Driver: "docker"})
	n, name := cluster.Nodes()[0], filepath.Base(cluster.Dir())+"-data"
	tab := openTab(t, browser, "http://"+n.APIAddr()+"/")
	tab.do(`document.querySelector("nav [href='?volumes']").click()`)
	tab.reads("main", "No volumes yet")

	_, err := n.Service().CreateVolume(ctx, api.VolumeCreation{Name: name})
	testkit.Must(t, err)
	tab.reads(".volumes", "not in use")
	tab.do(`document.querySelector(".volumes th a").click()`)
	tab.reads("h1", name)
	tab.picture("volume")

	_, err = n.Service().RemoveVolume(ctx, name, "")
	testkit.Must(t, err)
	tab.reads("h1", "Not found")
}
