package cli

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"
)

const (
	hintBuild       = "for a Compose file, run: orch compose build; for other images, use docker build, then run: orch image push IMAGE"
	hintConfig      = "to print the Compose file, run: orch compose config; in place of docker config, use: orch secret"
	hintConfigs     = "configs are stored as secrets; use orch secret create, orch secret ls or orch secret rm"
	hintEngine      = "use docker for this; to send a local image to the other nodes, run: orch image push IMAGE"
	hintInContainer = "use docker on the task's node; to find the node, run: orch ps JOB; to copy files out of a task, use: orch cp"
	hintInfo        = "to list the nodes, run: orch nodes; to find problems, run: orch check"
	hintNetwork     = "networks are managed automatically: attach a job with --network NAME; to list networks, run: orch network ls"
	hintNoManager   = "all nodes are equal: there are no managers and workers"
	hintPause       = "tasks cannot be paused; to stop them, run: orch stop JOB; to start them again, run: orch restart JOB"
	hintPull        = "nodes pull automatically; for a new image, run: orch update JOB --image IMAGE; with Compose: orch compose pull"
	hintTidy        = "nodes automatically remove exited containers, and unused images after the time set by orch start --keep-images"
	hintVolumes     = "to see which jobs use a volume, run: orch volume ls; to delete a volume and its data: orch volume rm VOLUME"
)

// DockerCommandHints maps commands of docker and docker compose that orch lacks, such as "top" or "system prune", to a hint about what to
// use instead.
var DockerCommandHints = map[string]string{
	"attach":             "to follow the output, run: orch logs -f JOB; to open a shell, run: orch exec -it JOB sh",
	"build":              hintBuild,
	"builder":            hintBuild,
	"buildx":             hintBuild,
	"commit":             hintInContainer,
	"config":             hintConfig,
	"config create":      hintConfigs,
	"config inspect":     hintConfigs,
	"config ls":          hintConfigs,
	"config rm":          hintConfigs,
	"container":          "containers are called tasks; to list them, run: orch ps",
	"container ls":       "containers are called tasks; to list them, run: orch ps",
	"container start":    "to start a stopped job, run: orch restart JOB",
	"container prune":    hintTidy,
	"convert":            hintConfig,
	"create":             "to create and start a job, use: orch run; for a Compose file, use: orch compose up",
	"diff":               hintInContainer,
	"down":               "to remove this directory's project and keep its volumes, run: orch compose down",
	"export":             hintInContainer,
	"image build":        hintBuild,
	"image history":      hintEngine,
	"image import":       hintEngine,
	"image inspect":      "to list the images of all nodes, run: orch image ls; for a local image, use: docker image inspect",
	"image load":         hintEngine,
	"image prune":        hintTidy,
	"image pull":         hintPull,
	"image rm":           hintTidy,
	"image save":         hintEngine,
	"image tag":          hintEngine,
	"import":             hintEngine,
	"info":               hintInfo,
	"init":               "to create a cluster on this host, run: orch start; on other hosts: orch install USER@HOST",
	"kill":               "to kill the tasks and keep the job, run: orch stop -t 0 JOB",
	"load":               hintEngine,
	"manifest":           hintEngine,
	"network connect":    hintNetwork,
	"network create":     hintNetwork,
	"network disconnect": hintNetwork,
	"network inspect":    "for network details, run: orch network ls -o json",
	"network prune":      hintNetwork,
	"network rm":         hintNetwork,
	"node demote":        hintNoManager,
	"node promote":       hintNoManager,
	"node ps":            "to list the tasks of a node, run: orch ps -f node=NODE",
	"node update":        "for availability, use orch node drain, orch node cordon or orch node resume; for labels: orch node label",
	"pause":              hintPause,
	"plugin":             "use docker on each node for this",
	"port":               "to list the ports of all jobs, run: orch services; to reach a port from this host, use: orch port-forward",
	"pull":               hintPull,
	"push":               "to send a local image to the other nodes, run: orch image push IMAGE",
	"rename":             "jobs cannot be renamed; to set a network alias, run: orch update JOB --network-alias NAME",
	"rmi":                hintTidy,
	"save":               hintEngine,
	"search":             "use docker for this",
	"secret inspect":     "for the details of secrets (never their values), run: orch secret ls -o json",
	"service":            "services are called jobs; to create a job, use: orch run; to list jobs, run: orch jobs",
	"service ls":         "services are called jobs; to list them, run: orch jobs",
	"stack":              "to deploy a stack file: orch deploy; to list stacks: orch projects; to remove a stack: orch rm -p PROJECT",
	"swarm":              "to create a cluster, use: orch start; to add this host to a cluster, use: orch join",
	"swarm join-token":   "to print the join token, run: orch token",
	"swarm leave":        "to remove this node from its cluster, run: orch leave",
	"system":             hintInfo,
	"system df":          "for the disk use of tasks, run: orch stats; for volumes: orch volume ls; for images: orch image ls",
	"system events":      "to show cluster events, run: orch events",
	"system prune":       hintTidy + "; " + hintVolumes,
	"tag":                hintEngine,
	"top":                "for resource use, run: orch stats; for processes, if the image includes ps, run: orch exec TASK ps",
	"trust":              "use docker for this",
	"unpause":            hintPause,
	"up":                 "to deploy the Compose file, run: orch deploy; with the flags of docker compose up, use: orch compose up",
	"volume prune":       hintVolumes,
	"watch":              "watching files is not supported; to build and deploy changes, run: orch compose up -d",
}

// dockerCommandHint returns what to use in place of the command of docker that args name below cmd, or "" if they name none.
func dockerCommandHint(cmd *cobra.Command, args []string) string {
	words := append(strings.Fields(cmd.CommandPath())[1:], args...)
	first := words[0]
	if len(words) == 1 {
		return DockerCommandHints[first]
	}
	second := words[1]
	if hint := DockerCommandHints[first+" "+second]; hint != "" {
		return hint
	}
	if cmd.HasParent() { // orch has the group itself
		return ""
	}
	if first != "container" && first != "service" {
		return DockerCommandHints[first]
	}
	// The commands of these two groups stand at the top in orch.
	if Subcommand(cmd, second) != nil {
		return "omit " + first + ": orch " + second
	}
	return cmp.Or(DockerCommandHints[second], DockerCommandHints[first])
}
