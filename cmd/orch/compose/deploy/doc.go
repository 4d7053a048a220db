// Package deploy runs the services of a Compose project as jobs. It is the library behind orch deploy, orch compose, and the rollback
// and promotion of a project. Callers invoke a [Deployer], which reports progress by sending each [Event] to an [Observer].
//
// # The three parts
//
// Start at deploy.go, which has the whole sequence. The other files are named after their part:
//
//  1. Plan (plan_*.go) writes no job. [projectFiles] builds a [plan] from the Compose files. The [planner] adapts it to the cluster or
//     rejects it. The [placer] decides which services need a certain node, and the [dataChecker] looks for what would lose or damage data.
//  2. Prepare (prepare_*.go) provides what the jobs need before they start. The [preparer] creates directories and volumes. The
//     [builder], the [uploader] and the [valueSender] provide images, files and secrets.
//  3. Apply (apply_*.go) changes what runs. The [applier] writes each job when its dependencies are ready and its pre_start has run, and
//     waits for its tasks.
//
// Each part passes the plan to the next. The [releaseLog] (release_*.go) holds the project's lock, and records the apply phase in the
// cluster as a release.
//
// # Other operations
//
// A rollback (rollback_*.go) and a promotion (promote.go) build their plans from the cluster state, prepare nothing, and use the
// same applier. A one-off command (oneoff.go), and a separate build or pull (images.go), apply nothing.
//
// # Terms
//
// "This machine" is the one on which the deploy runs. On a laptop or in CI, it is not the node that answers the requests. The "host" of a
// project is the node whose paths its services mount: this machine, unless a node directory names another. An "orphan" is a stored job
// of the project that the plan no longer has. A "step" is a batch job that has to succeed first, such as one of pre_start.
package deploy
