package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This file has the words in which users read what the node has found out. The other files of the package
// decide by the codes, and only this one names commands.

// A Reason says why something is as it is, by a code and the facts of the case. No reason is nil.
type Reason struct {
	code  Code
	facts []any
}

// A Code says what is the case. It has the words for that, with a verb for each fact.
type Code string

func because(code Code, facts ...any) *Reason { return &Reason{code, facts} }

// told returns a reason that a record or another node has as text, or nil if that is "".
func told(text string) *Reason {
	if text == "" {
		return nil
	}
	return because("%s", text)
}

// Is reports whether a reason has that code.
func (r *Reason) Is(code Code) bool { return r != nil && r.code == code }

// String returns the words, or "" if there is no reason. The last fact may be "".
func (r *Reason) String() string {
	if r == nil {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf(string(r.code), r.facts...), ": ")
}

// fault returns a reason why something was not done as an error.
func (r *Reason) fault() error { return errors.New(r.String()) }

// Also joins what is said of one thing.
func Also(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), "; ")
}

// FirstPlacement is why a slot is placed that no node has ever had. Records have it as text.
const FirstPlacement = "first placement"

// Why a node stops a container.
const (
	NotWanted    Code = "not wanted"
	JobRemoved   Code = "its job was removed"
	Followed     Code = "the attempt that follows it runs"
	unknownJob   Code = "nobody knows its job"
	taskComplete Code = "the task is complete"
	superseded   Code = "superseded"
	makesRoom    Code = "it makes room for the attempt that follows it"
	halfStarted  Code = "it was left half started"
	attemptEnded Code = "its attempt has ended (%s)"
	drainOver    Code = "its node drains, and nobody took it in time"
	unhealthy    Code = "unhealthy: %s"
	lateHealth   Code = "not healthy within its start timeout: %s"
	latePort     Code = "did not listen on port %d, which its job publishes, within its start timeout"
	newNetwork   Code = "%s, whose network it uses, has started again"

	// These are about what a dead node has left.
	nodeGone     Code = "its node is gone for good"
	logsTooOld   Code = "its logs were kept long enough"
	slotUnwanted Code = "the slot is not wanted"
	slotTaken    Code = "the slot is another node's"
)

// Why a node does not act yet.
const (
	starting      Code = "starting"
	hasTwin       Code = "another agent runs with this node's key at %s: stop it, or remove the copied data directory and join anew"
	unreachable   Code = "it is not yet certain that the others can reach this node"
	reachedNobody Code = "has not reached anybody of the cluster it joins"
	notCompared   Code = "has not yet compared its table with another node's"
	settling      Code = "waiting for other nodes to be seen"
)

// What a person has to decide about a node whose table is damaged or lost. Some have the data directory as a fact.
const (
	tableLost Code = "the table of node %s %s, and no other member has given it back: jobs and secrets may be missing. Its containers and volumes stay as they are. " +
		"If you have a backup of %s/table.db, stop the agent, put it back, and start the agent. If not, create the secrets and jobs that are missing again under their names: " +
		"they replace their containers, and find their named volumes. Then delete %[3]s/table.lost, and the containers of jobs that are still unknown are removed"
	tableDamaged   Code = "was damaged (the file is kept as %s)"
	tableMissing   Code = "was missing"
	otherTableLost Code = "the table of node %s was damaged or lost, and no other member has given it back. Its containers and volumes stay as they are; orch nodes on that machine says how to go on"
	tableAwaited   Code = "its table was damaged or lost, and it waits for another member to give it back. If all of them are gone for good, stop the agent, delete %s/peers.json, and start it without --join"
	volumeUnknown  Code = "has lost its table, and does not have volume %s, which another machine may have; if the volume is a new one, orch volume create %s --node %s makes it"
)

// What is said of two agents with one key.
const (
	checksKey      Code = "it checks whether another agent runs with this node's key"
	awaitsOriginal Code = "it has a new address, may be on another machine, and waits up to %s to see whether the node still lives at %s"
	comparesEngine Code = "it checks whether its container engine is that of %s, which has the same id"
	isClone        Code = "this machine is a clone of node %s: another agent runs with this node's key at %s. Nothing runs here until you decide, and the volumes stay as they are. %s"
	cloneSteps     Code = "To make it a node of its own, stop its agent, move %s away, start the agent under another name (ORCH_NAME), and run orch join PEER. " +
		"To have it replace the original, with the data that it has, stop the original for good and delete %[1]s/clone here"
	hasClone  Code = "the machine at %s is a clone of node %s, and runs nothing until you decide. %s. To have it replace the original, with the data that it has, stop the original for good and delete the file clone in that directory"
	hasRival  Code = "the machine at %s is a clone of node %s. It runs an earlier release, which does not stand back: stop its agent and its containers now. %s"
	cloneAway Code = "To make it a node of its own, stop its agent, move its data directory away, start the agent under another name (ORCH_NAME), and run orch join PEER there"
	sameKey   Code = "this machine is a clone: the agent at %s has the same key, so the two cannot be two nodes"

	tryOwnKey = "stop the agent here, move %s away, start the agent, and run orch join again; volumes stay where they are"
)

// Why a slot is placed, or moved to another node.
const (
	awardDeclined Code = "its last award was declined: %s"
	attemptFailed Code = "attempt @%d failed: %s"
	taskWas       Code = "it was %s"
	ownerLeft     Code = "%s left"
	ownerLate     Code = "%s did not get it running in time"
	ownerFailed   Code = "%s failed"
	ownerFailedAs Code = "%s failed (%s at %s)"
	nodeMoving    Code = "%s is %s"
	driverLost    Code = "driver %s of its node does not work any more"
	misplaced     Code = "%s %s"
	tooMany       Code = "%s may have only %d of %s"
)

// Why only some nodes can run a slot, see holders.
const (
	ownTask     Code = "it is the task of %s"
	stillRuns   Code = "it still runs on %s"
	hasData     Code = "%s has its data (%s)"
	hasVolume   Code = "%s has its volume %s"
	mayWrite    Code = "%s may still run the task of the job that was removed, which writes to its volume"
	hasNetwork  Code = "%s runs %s, whose network it uses"
	guestHas    Code = "%s uses its network, and %s"
	both        Code = "%s, %s"
	oneAndOther Code = "%s; %s"
)

// Why a slot waits.
const (
	secretMissing  Code = "secret %s does not exist; orch secret create %[1]s creates it"
	secretsMissing Code = "secrets %s do not exist; orch secret create creates them"
	secretsNew     Code = "its secrets have just been created"

	noLender     Code = "there is no job %s, whose network it uses"
	lenderEnds   Code = "%s, whose network it uses, is not to run"
	awaitsLender Code = api.AwaitsNetwork + "%s"
	lenderApart  Code = "%s, but %s: orch move %s %s starts it there, with what that has"

	dataApart     Code = "%s: orch move %s NODE starts it on one node, with what that has"
	dataGone      Code = "%s, and has been away since %s; %s"
	dataLeft      Code = "%s, and has left the cluster; %s"
	startsWithout Code = "orch move %s starts it on another node, without the data"
	startsIfSure  Code = "once you are sure that it does not, orch move %s starts it on another node"

	startsRestored    Code = "if you put the data back on another node, orch move %s NODE starts it with them"
	startsOnSuccessor Code = "another node is called %s now: once the data are back there, orch move %s %[1]s starts it with them"
	deployThere       Code = "%s, and then run orch deploy there"
	heldToEarlier     Code = "it runs only on the %s on which it was deployed, and another node is called %[1]s now: once its files are back there, run orch deploy there"
	heldToLeft        Code = "it runs only on the node on which it was deployed, which has left the cluster: run orch deploy on a node that has its files"

	onlyOldCopy  Code = "%s; orch move %s %s starts it with that"
	startsOld    Code = "orch move %s %s starts it with that copy; %s"
	startsFree   Code = "orch move %s %s starts it without"
	deleteVolume Code = "to start it without, first delete the copy: orch volume rm %s --node %s"
	deletePaths  Code = "to start it without, first move %s on %s to another place"

	takerLeft  Code = "it runs at most once, and the node that awarded it has left: another node awards it once that node is in touch with all members; orch node rm forgets a node that is gone for good"
	takerAway  Code = "it runs at most once, and only node %s may award it, which is away; orch node rm forgets a node that is gone for good"
	notDecided Code = "awarded to %s, which has not answered yet"
	ranOnce    Code = "it ran on %s, which is lost; orch restart %s runs the whole job anew"
	mayHaveRun Code = "it may have run on %s, which is lost; orch restart %s runs the whole job anew"
)

// Why a task stays where it is, although it should run elsewhere or in another form.
const (
	staysOnce       Code = "runs at most once, and is not moved: its node waits until it ends"
	dataStays       Code = "stays, since %s, and %s. To move it: orch stop %s, copy the data to another node, orch move %s NODE, orch restart %[3]s"
	guestStays      Code = "stays with %s, whose network it uses"
	misplacedGuest  Code = "stays, since %s, although %s"
	misplacedHolder Code = "stays, since %s, although %s; orch move --help says how to move both"
	updatePaused    Code = "is not replaced, since the update is paused: orch update %s --resume goes on"
	notReplaced     Code = "is not replaced: %s"
	cannotReplace   Code = "cannot be replaced: %s"
	cannotMove      Code = "cannot move: %s"
	replacedSoon    Code = api.NotYetReplaced + "%s"
)

// Why the named volumes of a task are not copied to another node.
const (
	carriedOnce  Code = "its job runs at most once"
	carriesFiles Code = "orch copies volumes, but no directories: in a Compose file, x-orch-copies: 0 below the service makes volumes of them"
	carriesPlain Code = "orch copies no volumes with a driver or options of their own, except those that stand for a directory"
	carriesNot   Code = "%s runs an earlier release, which does not copy volumes"
	carriedWith  Code = "%s has to move with it: %s"
	carriedApart Code = "%s uses the same engine, and has %s"
	carriedOwn   Code = "%s has a volume %s of its own"
	carriedAway  Code = "%s is away, or cannot have volumes"
	carriedAlone Code = "there is no other node that could have it"
	diskAway     Code = "nothing is mounted at %s: mount that disk; or orch volume rm %s --node %s gives up what it has"
	noTaker      Code = "no other node takes it: %s"
	notSent      Code = "does not move to %s yet: %s. orch move %s %s keeps it where it is"
)

// Why the volumes of a task do not have the copies that its job wants.
const (
	fewCopies    Code = "has %d of %d copies of its data: %s"
	noCopyYet    Code = "has no whole copy of its data on %s yet: %s"
	oldCopyOn    Code = "has only an old copy of its data on %s, of %s: %s"
	notDemoted   Code = "the volume of %s becomes a copy once its disk is there, and no container uses it (docker ps --filter volume=%s)"
	ownInTheWay  Code = "%s has a volume %s of its own, which no task uses: once you do not need that, orch volume rm %[2]s --node %[1]s makes way for a copy"
	copiedApart  Code = "its copies are not kept up to date, since jobs that share a volume are copied together: %s, and %s"
	copyNodeAway Code = "that node has been away since %s"
)

// Why a home sends nothing to its copies, and what a person can do if it has lost its data or is lost itself.
const (
	homeLost      Code = "%s has lost its volume %s, so its copies stay as they are"
	othersInDoubt Code = "its other volumes (%s) are not copied meanwhile, and are old if that machine was set back"
	homeNoDisk    Code = "nothing is mounted at %s on %s, so the copies of its data stay as they are"
	homeBehind    Code = "the copy on %s has data that %s lacks, as if its disk was replaced or set back, so that copy stays as it is: orch move %s %[1]s goes on with the copy; orch move %[3]s %[2]s goes on as it is. Either way, the other data are set aside"
	newerOnOld    Code = "the copy on %s has data that its home lacks, and stays as it is until that node is upgraded and can set them aside"
	homeMayWrite  Code = "starts on %s once %s has been away for %s, since that may only be cut off and still write"
	homeStops     Code = "starts on %s once %s has stopped what writes there"
	onlyCopies    Code = "only copies of its volume %s are left"
	copyOfTime    Code = "%s has a copy of its volume %s, of %s; orch move %s %[1]s starts it with that copy"
	copyThere     Code = "%s has a copy of its volume %s; orch move %s %[1]s starts it with that copy"
	copyDamaged   Code = "%s has a damaged copy of its volume %s; orch move %s %[1]s starts it with what is left"
	noneWhole     Code = noWholeCopy + "%s; %s"
	copyFar       Code = "%s has a copy of its volume %s, and is away: bring that machine back"
	startsEmpty   Code = "orch move %s %s --without-data starts it with empty volumes"

	mountsNotCopied Code = "no copy has what is mounted at %s, so no other node takes over by itself"
	mountsStay      Code = "what is mounted at %s would stay behind: orch move %s %s moves the rest"
	staysBehind     Code = "does not take the data of its volume %s along, which stay on %s"
	mountsLeftOut   Code = "leaves out what is mounted at %s, which stays on %s"

	copyUnasked Code = "not kept up to date, since no job asks for copies; orch volume rm %s --node %s removes it"
	copySurplus Code = "one more than --copies %d asks for; orch volume rm %s --node %s removes it"
	upgradeNode Code = "%s runs an earlier release, which may delete copies and their history: upgrade it"
	staysSince  Code = "stays, since %s"

	adviceToMove = "orch move "
)

// What the list of volumes says of one that no task is bound to, or that its node has trouble with.
const (
	setAside    Code = "set aside: %s"
	toSetAside  Code = "is to keep, and may still be empty: %s"
	asideNoDisk Code = "its directory is missing, as if its disk is not mounted; it kept %s"
	asideInDir  Code = "Docker does not have it any more, but its files may still be in %s; orch volume rm %s --node %s removes this entry"
	asideGone   Code = "gone: Docker does not have it any more, as after docker volume prune; orch volume rm %s --node %s removes this entry"
	onlyScratch Code = "scratch: a task that starts on another node does not find these data"
	volumeFault Code = "volume %s on %s: %s"
)

// Why a task that reads copies of volumes waits, is refused, or has ended.
const (
	noCopyHere     Code = "has no copy of volume %s"
	copyNotWhole   Code = "has no whole copy of volume %s yet"
	copyTaken      Code = "node %s has begun to use its copy of volume %s, so nobody can read that any more"
	noCopies       Code = "no machine has a copy of volume %s: orch update %s --copies 1 keeps one"
	copySoon       Code = "no machine has a copy of volume %s yet, which %s wants: %s"
	copiesAway     Code = "the copy of volume %s is on %s, which has been away since %s"
	copiesUnwanted Code = "no machine has a copy of volume %s: orch keeps copies for the jobs that use a volume, and no job uses this one"
	noSuchVolume   Code = "there is no volume %s, so there is no copy of it; orch volume ls lists all"
)

// What becomes of a task whose node is lost, if other nodes have copies of its data.
const (
	takesOver      Code = "after %s, the node with the newest copy starts it, if most machines agree"
	lostTooSoon    Code = "it was lost while its data changed hands, so no node takes over by itself"
	unfenced       Code = "first make sure that %s is off: if it is only cut off, the task still runs there"
	tooFewMembers  Code = "%d of %d machines are there, and %d have to agree before a node starts it with a copy by itself"
	newestTookOver Code = "%s had the newest copy of its data, and %d of %d machines agreed that %s was gone"
	laterThere     Code = "started from a copy of %s; %s may have up to %s of later writes, and more if it was only cut off"
	laterKept      Code = "started from a copy of %s; what %s has written later is in the volume %s"
)

// Why a node does not take over yet.
const (
	copySilent  Code = "%s has copies too, and does not say how old they are"
	copyNewer   Code = "%s has newer copies, or as new ones and more room"
	tooFewAgree Code = "%d members agree that its node is gone, and %d have to, for volume %s"
)

// How a task stands.
const (
	ofTask       Code = "%s: %s"
	taskIs       Code = "%s %s"
	taskFailed   Code = "%s failed: %s"
	unchecked    Code = "has not passed a health check yet"
	awaitsPort   Code = "new: counts as good once it listens on port %d"
	awaitsTime   Code = "new: counts as good once it has run for %s"
	cutOff       Code = "has no network: %s"
	membersAway  Code = noMembers + "its data have copies, and while %s is cut off, another one may take over"
	copiesData   Code = api.CopiesData + "%s"
	hasMoved     Code = "its data were moved to %s"
	asFarAsKnown Code = "still runs as far as is known: %s"
	engineSilent Code = "%s on %s %s"
	dataSilent   Code = "%s on %s %s, and no other node starts the task, since its data is there"
	runSkipped   Code = "it still ran when the run of %s was due, so that was skipped"
	nobodyMay    Code = "no node may run it: see its constraints and its driver"
	notBack      Code = "the job does not go back by itself, since only %d of %d members are alive: orch rollback %s, or orch node rm for each that is gone for good"
)

// Why a node with a full disk takes no tasks.
const (
	diskFull Code = "the disk of node %s is full (%s). Its tasks go on, but it takes no new ones and counts for no write. " +
		"Make room on the disk with its data directory, as with orch rm of a job that fills it and orch volume rm of what that has left; the node then recovers by itself"
	diskHasBytes   Code = "%s of %s free"
	diskNoInodes   Code = "no inodes left"
	diskUnwritten  Code = "changes of its table are only in memory"
	diskHoldsTask  Code = "the disk of %s is full, so its tasks could not start again if the move failed: make a little room there first"
	diskFullRefuse Code = "has a full disk"
)

// Why a service, or a task of it, gets no connections.
const (
	nameTaken     Code = "the name %s belongs to the job of that name"
	portTaken     Code = "port %d of all nodes belongs to %s, which is older"
	portLeads     Code = "port %d of every node leads to %s"
	jobStopped    Code = "the job is stopped"
	noTasks       Code = "the job has no tasks"
	noneRuns      Code = "no task runs yet"
	nobodyAnswers Code = "nobody answers: %s %s"

	deaf        Code = "listens on no port, or only on 127.0.0.1 in its container"
	lenderPorts Code = "uses the network of %s: its ports are reached by that name"
	noPorts     Code = "names no port: -p PORT says on which one it listens"
	nodeSilent  Code = "is on a node that does not answer: %s"
	notProved   Code = "is new, and the copy before it goes on until it has proved itself"
	ending      Code = "is being stopped"
	hasEnded    Code = "has ended: %s"
	notRunning  Code = "does not run yet (%s)"
	ofHealth    Code = "is %s"
)

// Why a node does not take a task, or does not start it.
const (
	lacksData        Code = "does not have its data (see orch move --help)"
	directoryLeft    Code = "does not have the data of %s, which are in the volume %s on another machine: with x-orch-copies: 0 below the service, it finds them there"
	notHome          Code = "is not the home of its data"
	volumeLostCopied Code = "has lost its volume %s; %s; %s"
	lacksCopy        Code = "does not run it already"
	lacksLender      Code = "does not run the task whose network it uses"
	volumeLost       Code = "has lost its volume %s: its container engine does not have it any more; orch move %s %s starts the task there with an empty one"
	diskMissing      Code = noDisk + "nothing is mounted at %s. If the data are in that directory now, orch move %s %s starts it with them"
	failedTwice      Code = "generation %d failed too, so it waits for another update or orch restart %s"
	runsTakerAway    Code = "its tasks run at most once, and only node %s may begin the next run, which is away; orch node rm forgets a node that is gone for good"
)

// What a node leaves behind.
const (
	stillMember Code = "the others may count this node as failed: orch node rm makes them forget it"
	volumeLeft  Code = "the removed volume %s could not be deleted, and is left behind: remove the containers that use it (docker ps -a --filter volume=%[1]s), and then run docker volume rm %[1]s"
)

// What a user can do about an error.
const (
	tryRecover      = "orch recover lists what is set aside, and where"
	tryConstraint   = "orch update %s --constraint says which nodes may run it"
	tryJobs         = "orch jobs lists them"
	tryUpdate       = "orch update %[1]s changes that job; orch rm %[1]s removes it; --name gives this one another name"
	tryRemoveJob    = "orch rm --volumes JOB removes a job with its volumes"
	tryNewVolume    = "keep what it has, or give the new volume another name. To make it anew, remove the jobs that use it (orch rm) and then the volume with its data (orch volume rm %s)"
	tryVolumes      = "orch volume ls lists them"
	tryCordon       = "orch node cordon keeps new tasks from a node, and orch node drain has its tasks move"
	tryCopy         = "copy the data to another node first, while the job is stopped; then orch move %s NODE"
	trySecrets      = "orch secret ls lists them"
	tryFewSecrets   = "orch secret ls lists them, and orch secret rm removes those that are not needed"
	tryOtherSecret  = "change or remove what uses it first; orch secret create gives it another value"
	tryTokens       = "orch api-token ls lists them"
	tryFewTokens    = "orch api-token ls lists them, and orch api-token rm removes those that are not needed"
	tryOtherToken   = "choose another name, or remove that one first: orch api-token rm %s"
	tryPartOfCopies = "orch volume ls says what is wrong with each copy. Mend that, or bring back the machine that has the data; or orch move %s %s --without-data starts it with those copies that are whole there, and empty volumes for the rest"
	tryRestart      = "orch restart %s runs all tasks of the job anew"
)

// String describes an old copy: "n1 has an old copy of its volume data, last used 112 days ago (2026-09-01)".
func (o oldCopy) String() string {
	if o.shows {
		return fmt.Sprintf("%s has a copy of its volume %s, of %s", o.on, o.volume, o.until.UTC().Format(time.RFC3339))
	}
	what := "volume " + o.volume
	if o.volume == "" {
		what = "data (" + o.paths + ")"
	}
	ago := strings.TrimSuffix(o.age.Round(time.Minute).String(), "0s")
	if days := int(o.age.Hours() / 24); days > 1 {
		ago = fmt.Sprint(days, " days")
	}
	if o.age < time.Minute {
		ago = "a moment"
	}
	return fmt.Sprintf("%s has an old copy of its %s, last used %s ago (%s)", o.on, what, ago, o.until.UTC().Format(time.DateOnly))
}

// listed are paths or names in a sentence.
type listed []string

// String names the first three.
func (l listed) String() string {
	if len(l) > 3 {
		return fmt.Sprintf("%s and %d more", strings.Join(l[:3], ", "), len(l)-3)
	}
	return strings.Join(l, ", ")
}

// A silence is how long there has been no answer.
type silence time.Duration

// String is not precise, so that the text does not change all the time.
func (s silence) String() string {
	switch d := time.Duration(s); {
	case d < 10*time.Second:
		return "does not answer"
	case d < time.Minute:
		return fmt.Sprintf("has not answered for %d s", d/(10*time.Second)*10)
	case d < 2*time.Hour:
		return fmt.Sprintf("has not answered for %d min", d/time.Minute)
	default:
		return fmt.Sprintf("has not answered for %d h", d/time.Hour)
	}
}
