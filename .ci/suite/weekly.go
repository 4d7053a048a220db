package main

import "github.com/exitae337/orchestergo/scenarios/tests/releasetest"

// weeklyReleases are the releases that CI does not build. Each stores the same format as one that it builds.
var weeklyReleases = []releasetest.Release{releasetest.V06, releasetest.V07, releasetest.V08}

// weekly has the slow tests that CI leaves out in order to take 45 minutes on two cores, by group. The README's commands and each
// promise about releases must keep a test in CI.
var weekly = map[string][]string{
	"nodes": subtestsOfWeeklyReleases("TestBackupByEarlierRelease", "TestLabFilesOfRelease", "TestUpgrade"),
	"docker": {
		"TestDockerAlertOfFailingDomain",
		"TestDockerAlertsOfMachine",
		"TestDockerAlertsOfOutsideChanges",
		"TestDockerAtomicNoticesErrors",
		"TestDockerBuildsAsCompose",
		"TestDockerClonesOfTemplate",
		"TestDockerCopiesStopInSilence",
		"TestDockerDatagrams",
		"TestDockerDeployFromALaptop",
		"TestDockerDisks",
		"TestDockerDoesNotAnswer",
		"TestDockerDomainOptions",
		"TestDockerDomainPorts",
		"TestDockerDomainRenewal",
		"TestDockerDomainTraffic",
		"TestDockerIPv6Only",
		"TestDockerInstalledAnew",
		"TestDockerLoneTableDamaged",
		"TestDockerNAT",
		"TestDockerNoDataRaces",
		"TestDockerRemoveDirectoryWithCopies",
		"TestDockerSlowPrograms",
		"TestDockerTakeOverAgentHangs",
		"TestDockerTakeOverUnitIsSignalled",
		"TestFirstHourWithDocker",
		"TestWitnessInContainers",
	},
	"systemd": {
		"TestDockerExportAndTakeBack",
		"TestDockerRestoreFromRestic",
		"TestGettingStarted",
		"TestGoInstall",
		"TestGuideFromCompose",
		"TestGuideFromSwarm",
		"TestGuideToDeploying",
		"TestInstallBehindNAT",
		"TestInstallByTheManual",
		"TestNoRequestFails",
		"TestRecoveryByTheManual",
		"TestReloadBehindNAT",
		"TestVolumeRecipesAndBackups",
	},
}

// subtestsOfWeeklyReleases returns the subtests for [weeklyReleases] of tests that have one for each release.
func subtestsOfWeeklyReleases(tests ...string) (subtests []string) {
	for _, test := range tests {
		for _, release := range weeklyReleases {
			subtests = append(subtests, test+"/"+release.Version)
		}
	}
	return subtests
}
