package rest_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
)

// access says who gets past the rights of a route, besides admins.
type access struct {
	read       bool // the role read
	own        bool // the role deploy, for something of its project
	privileged bool // the role deploy, for a job of its project that it could not have stored
	other      bool // the role deploy, for something of another project
}

// whoMay has the ids of all routes. It repeats what they declare, so that no right changes by one careless edit.
var whoMay = map[access]string{
	{read: true, own: true, privileged: true, other: true}: `
		getIndex getOpenAPI getHealth getReady getMetrics getVersion createSessionCode createSession
		listJobs getJob getJobHistory listTasksOfJob waitJob explainJob listTasks getTask getTaskAuction explainTask
		getStats listMetricsTargets getMetricsOfCluster getMetricsOfNode listServices getService listNetworks
		listAddresses listDomains getDomainSettings getRequestLogSettings listVolumes getVolume listSecrets getSecret listMissingImages
		listNodes getNode listUsage listContainersOfNode listComposeOfNode getDigestOfNode listNodesSeenByNode
		listImages listOutdatedImages listCompleteVolumes planVolumeDeletion listDeletedVolumes
		listAsideOfNode planRebalance getLossOfNode listRiskyLosses listAlerts getCluster getEvents listReleases`,

	{read: true, own: true, privileged: true}: `getTaskLogs getJobLogs getLogs getRequestLog`,

	// For these, the handler or the node decides by what is sent.
	{own: true, privileged: true, other: true}: `createJob putJob planJob dismissAlerts pushImage loadImage`,

	{own: true, privileged: true}: `
		lockProject beginRelease endRelease rollBackJob rollBackProject
		removeJob scaleJob stopJob restartJob restartTask removeVolume verifyVolume
		createSecret setSecret sendValue removeSecret`,

	{own: true}: `moveTask execInTask attachTask forwardPort`,

	{}: `
		setDomainSettings setRequestLogSettings renewDomain createVolume countImageLayers listTokens createToken removeToken
		listReceivers addReceiver removeReceiver turnReceiverOn turnReceiverOff testReceiver addAddress removeAddress
		restoreJob forgetNode drainNode cordonNode resumeNode labelNode rebalance joinCluster rotateSecret leaveCluster
		getIsolation setIsolation preparePath purgeVolume exportVolume importVolume`,
}

func TestWhoMayUseEachRoute(t *testing.T) {
	f := projects()
	root := f.stored["shop-web"]
	root.Name, root.Privileged = "shop-root", true
	f.stored[root.Name] = root
	srv := serve(t, f, withTokens)

	// Rights are checked before the query, so an unknown parameter keeps a permitted request from its handler.
	may := func(rt rest.Route, token, name string) bool {
		if strings.HasPrefix(rt.Path, "/v1/volumes") || strings.HasPrefix(rt.Path, "/v1/secrets") {
			name = strings.ReplaceAll(name, "-", "_")
		}
		if strings.HasPrefix(rt.Path, "/v1/projects") {
			name, _, _ = strings.Cut(name, "-")
		}
		path := strings.NewReplacer("{name}", name, "{id}", name+".0").Replace(pathOf(rt))
		status, answer := askWith(t, srv.URL, rt.Method, path+"?unknown&name="+name, "", api.TokenPrefix+token)
		if status != http.StatusBadRequest && status != http.StatusForbidden {
			t.Errorf("%s as %s: status %d, want 400 or 403: %s", rt.ID, token, status, answer)
		}
		return status != http.StatusForbidden
	}
	wanted := map[string]access{}
	for a, ids := range whoMay {
		for id := range strings.FieldsSeq(ids) {
			wanted[id] = a
		}
	}
	for _, rt := range rest.Routes() {
		want, ok := wanted[rt.ID]
		if !ok {
			t.Errorf("whoMay lacks the route %s", rt.ID)
			continue
		}
		delete(wanted, rt.ID)
		got := access{
			read:       may(rt, "READ", "shop-web"),
			own:        may(rt, "SHOP", "shop-web"),
			privileged: may(rt, "SHOP", "shop-root"),
			other:      may(rt, "SHOP", "blog-web"),
		}
		equal(t, "who may use "+rt.ID, got, want)
		equal(t, "an admin may use "+rt.ID, may(rt, "ADMIN", "blog-web"), true)
	}
	for id := range wanted {
		t.Errorf("the route %s is not registered", id)
	}
}
