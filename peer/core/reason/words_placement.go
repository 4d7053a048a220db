package reason

import "github.com/exitae337/orchestergo/api"

// This file has the sentences about why a slot is placed, moves, stays or waits.

// FirstPlacement is why a slot is placed that no node has ever had.
const FirstPlacement Code = "first placement"

// RanAllAlong is why a node reclaims a slot after a partition. Its fact is the node with the replacement.
const RanAllAlong Code = "it ran all along, so its replacement on %s stops"

// Why a slot is placed, or moved to another node.
const (
	AwardDeclined Code = "its last award was declined: %s"
	AttemptFailed Code = "attempt @%d failed: %s"
	TaskWas       Code = "it was %s"
	OwnerLeft     Code = "%s left"
	OwnerLate     Code = "%s did not get it running in time"
	OwnerFailed   Code = "%s failed"
	OwnerFailedAs Code = "%s failed (%s at %s)"
	NodeMoving    Code = "%s is %s"
	DriverLost    Code = "driver %s of its node does not work any more"
	Misplaced     Code = "%s %s"
	TooMany       Code = "%s may have only %d of %s"
)

// Why only some nodes can run a slot: what ties the slot to them.
const (
	OwnTask     Code = "it is the task of %s"
	StillRuns   Code = "it still runs on %s"
	HasData     Code = "%s has its data (%s)"
	HasVolume   Code = "%s has its volume %s"
	MayWrite    Code = "%s may still run the task of the job that was removed, which writes to its volume"
	HasNetwork  Code = "%s runs %s, whose network it uses"
	SidecarHas  Code = "%s uses its network, and %s"
	Both        Code = "%s, %s"
	OneAndOther Code = "%s; %s"
)

// Why a slot is not placed on any node, and what a user can do about that.
const (
	SecretMissing  Code = "secret %s does not exist; orch secret create %[1]s creates it"
	SecretsMissing Code = "secrets %s do not exist; orch secret create creates them"
	ValueMissing   Code = "the content of its file %s has not reached this node; orch deploy sends it again"
	SecretsNew     Code = "its secrets have just been created"

	NoNetworkOwner     Code = "there is no job %s, whose network it uses"
	NetworkOwnerEnds   Code = "%s, whose network it uses, is not to run"
	AwaitsNetworkOwner Code = api.AwaitsNetwork + "%s"
	NetworkOwnerApart  Code = "%s, but %s: orch move %s %s starts it there, with what that has"

	DataApart     Code = "%s: orch move %s NODE brings its volumes together"
	DataGone      Code = "%s, and has been away since %s; %s"
	DataLeft      Code = "%s, and has left the cluster; %s"
	StartsWithout Code = "orch move %s starts it on another node, without the data"
	StartsIfSure  Code = "once you are sure that it does not, orch move %s starts it on another node"

	StartsRestored    Code = "if you put the data back on another node, orch move %s NODE starts it with them"
	StartsOnSuccessor Code = "another node is called %s now: once the data are back there, orch move %s %[1]s starts it with them"
	DeployThere       Code = "%s, and then run orch deploy there"
	HeldToEarlier     Code = "it runs only on the %s on which it was deployed, and another node is called %[1]s now: " +
		"once its files are back there, run orch deploy there"
	HeldToLeft Code = "it runs only on the node on which it was deployed, which has left the cluster: " +
		"run orch deploy on a node that has its files"

	OnlyOldData  Code = "%s; orch move %s %s starts it with that"
	StartsOld    Code = "orch move %s %s starts it with that copy; %s"
	StartsFree   Code = "orch move %s %s starts it without"
	DeleteVolume Code = "to start it without, first delete the copy: orch volume rm %s --node %s"
	DeletePaths  Code = "to start it without, first move %s on %s to another place"

	AwarderLeft Code = "it runs at most once, and the node that awarded it has left: " +
		"another node awards it once that node is in touch with all members; orch node rm forgets a node that is gone for good"
	AwarderAway Code = "it runs at most once, and only node %s may award it, which is away; " +
		"orch node rm forgets a node that is gone for good"
	NotDecided Code = "awarded to %s, which has not answered yet"
	RanOnce    Code = "it ran on %s, which is lost; orch restart %s runs the whole job anew"
	MayHaveRun Code = "it may have run on %s, which is lost; orch restart %s runs the whole job anew"
)

// Why a task stays where it is, although it should run elsewhere or in another version of its job.
const (
	StaysOnce Code = "runs at most once, and is not moved: its node waits until it ends"
	DataStays Code = "stays, since %s, and %s. To move it: orch stop %s, copy the data to another node, orch move %s NODE, " +
		"orch restart %[3]s"
	SidecarStays     Code = "stays with %s, whose network it uses"
	MisplacedSidecar Code = "stays, since %s, although %s"
	MisplacedHolder  Code = "stays, since %s, although %s; orch move --help says how to move both"
	UpdatePaused     Code = "is not replaced, since the update is paused: orch update %s --resume goes on"
	NotReplaced      Code = "is not replaced: %s"
	CannotReplace    Code = "cannot be replaced: %s"
	CannotMove       Code = "cannot move: %s"
	ReplacedSoon     Code = api.NotYetReplaced + "%s"
)

// The sentences about a silent node.
const (
	SpareForSilent Code = "a spare, since %s went silent"
	OnSilentNode   Code = "its node is silent"
	MachineSilent  Code = "silent: its machine does not respond, but has not been declared dead"
)
