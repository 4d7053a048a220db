package main

import (
	"errors"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// changedFiles returns the paths of the files that differ from a commit, including untracked ones.
func changedFiles(commit string) ([]string, error) {
	if exec.Command("git", "rev-parse", "--git-dir").Run() != nil {
		return nil, errors.New("this is not a git checkout, so the changed files are unknown")
	}

	differ, err := output("git", "diff", "--name-only", "--no-renames", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output("git", "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(differ) + string(untracked)), nil
}

// inChangedPackage reports whether one of the files belongs to the package of t.
func inChangedPackage(t test, files []string) bool {
	return slices.ContainsFunc(files, func(file string) bool {
		dir, _, _ := strings.Cut(path.Dir(file), "/testdata")
		return dir == t.pkg
	})
}

// affected reports whether make preflight runs t, a test that make test leaves out, after a change of these files.
//
// All real-node tests run the whole binary, so imports cannot tell which ones a change affects. They are chosen by their own file,
// and by [areas]. In other packages, a test is chosen if its package has changed.
func affected(t test, files []string) bool {
	if t.group == "cli" || t.group == "clusters" {
		return true // any change to a node or a command can break them
	}
	if t.pkg != "scenarios" && inChangedPackage(t, files) {
		return true
	}
	if slices.Contains(files, t.file) {
		return true
	}

	return slices.ContainsFunc(areas, func(a area) bool {
		return slices.Contains(a.tests, t.name) && slices.ContainsFunc(files, a.contains)
	})
}

// An area is a part of the source, with the tests that best cover it on real components.
type area struct {
	prefixes []string // of the paths of its files
	tests    []string
}

// contains reports whether a change of the file can change what the area does.
func (a area) contains(file string) bool {
	if strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
		return false
	}
	return slices.ContainsFunc(a.prefixes, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
}

func newArea(prefixes, tests string) area {
	return area{prefixes: strings.Fields(prefixes), tests: strings.Fields(tests)}
}

// areas name few and short tests, so that make preflight stays within 15 minutes for a change of several areas. CI runs all others.
var areas = []area{
	newArea("README.md scenarios/examples/", "TestReadme"),
	newArea(".github/docs/api.md", "TestAPIPage"),
	newArea("api/ .github/docs/commands.md", "TestCommandsStay TestDocumentStays TestGoClientStays TestRequests"),
	newArea("api/dashboard/", "TestPage"),
	newArea("bidding/ peer/core/ peer/loop/", "TestPromises TestBugsAreCaught TestPartition TestDockerHostsFail"),
	newArea("peer/core/record/ peer/rpc/ peer/state/ gossip/wire/", "TestUpgrade TestNewColumnsGoToTheEnd"),
	newArea("gossip/ peer/identity/", "TestWaysToJoin TestPartition TestAcknowledgedIsKept TestNATRelayIsLost"),
	newArea("peer/core/volumes/ peer/volumes/", "TestDockerCarry TestDockerCopies TestDockerVerify"),
	newArea("peer/backup/ cmd/orch/commands/cluster/", "TestBackupOfLastRelease TestAStolenMachine"),
	newArea("peer/images/ runtime/docker/internal/image/ runtime/oci/",
		"TestDockerDeployFromALaptop TestDockerImageFailover TestImagesAreCopied"),
	newArea("peer/network/ peer/core/domains/ runtime/gateway/", "TestDockerDomainOptions TestDockerRequestLog"),
	newArea("peer/addresses/ peer/core/addresses/", "TestFloatingAddressOnOneMachine"),
	newArea("peer/monitor/ peer/core/alerts/ peer/core/notifications/", "TestAlertsOfJobs TestStatsAndMetrics"),
	newArea("peer/crash/ peer/reload/ cmd/orch/agent/ cmd/orch/commands/agent/", "TestAgentComesBack TestStartErrors"),
	newArea("runtime/docker/ runtime/internal/", "TestDrivers TestDockerVolumes TestMixedDockerVersions"),
	newArea("runtime/fence/", "TestDockerTakeOverAgentHangs"),
	newArea("cmd/orch/compose/ cmd/orch/compose/deploy/ peer/core/deploys/", "TestDockerDeploy TestDockerHooks"),
	newArea("cmd/orch/commands/deploy/ cmd/orch/compose/deploy/deployview/", "TestDockerDeploy TestDockerHooks"),
	newArea("cmd/orch/commands/compose/ .github/docs/from-compose.md", "TestGuideFromCompose TestGuideFromSwarm"),
	newArea("cmd/orch/commands/job/ cmd/orch/internal/jobspec/ cmd/orch/internal/cli/", "TestFirstHourOfAnOperator"),
	newArea("cmd/orch/internal/jobops/ cmd/orch/internal/console/", "TestFirstHourOfAnOperator"),
	newArea("cmd/orch/commands/image/ cmd/orch/commands/secret/", "TestFirstHourOfAnOperator"),
	newArea("cmd/orch/commands/host/ cmd/orch/internal/machine/ cmd/orch/internal/ssh/", "TestInstallBehindNAT TestReloadBehindNAT"),
	newArea("cmd/orch/commands/lab/ scenarios/lab/ scenarios/experiment/", "TestLabCommand TestLabWithoutCapabilities"),
	newArea(".ci/dist/", "TestDist"),
}
