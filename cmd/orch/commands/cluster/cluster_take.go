package cluster

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
	"github.com/exitae337/orchestergo/peer/backup"
)

// staleAfter is the time since a node's last sync from which its state may be out of date. An agent stores that time only every
// four minutes.
const staleAfter = 8 * time.Minute

// takeBackup returns a backup of the cluster that the user has named, or else of that in dataDir. Without force, it refuses if
// the node may have missed changes.
func takeBackup(env *console.Env, cmd *cobra.Command, dataDir string, force bool) (*backup.Backup, error) {
	var remote *backup.Backup
	err := tryInTurn(env, cmd, func(t console.Target, address string) (err error) {
		if !strings.HasPrefix(address, ssh.Scheme) || cmd.Flags().Changed("data-dir") {
			return checkSameCluster(cmd.Context(), env, t, address, dataDir, "specify a node with ORCH_API=ssh://USER@HOST")
		}
		remote, err = takeOverSSH(cmd.Context(), env, address, force)
		if err == nil && !t.IsCluster(remote.Cluster()) {
			return &exit.Fault{Err: fmt.Errorf("%s: %w", address, console.OtherCluster(t.Context)), Code: exit.Unreachable}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if remote != nil {
		return remote, nil
	}
	b, synced, err := backup.Take(cmd.Context(), dataDir, env.Version.Version, env.Now())
	if err != nil {
		return nil, err
	}

	why := whyOutdated(env, cmd, dataDir, b, synced)
	if why == "" {
		return b, nil
	}
	if !force {
		return nil, api.Errorf(api.Stale, "%s, so its state may be out of date", why).WithHint("%s", machine.OutdatedBackupHint)
	}
	env.Report().Warnf("%s; changes made on other nodes may be missing from the backup", why)
	return b, nil
}

// whyOutdated returns why the node in dataDir may have missed changes, or "". Synced is as [backup.Take] returns it.
func whyOutdated(env *console.Env, cmd *cobra.Command, dataDir string, b *backup.Backup, synced time.Time) string {
	if age := env.Now().Sub(synced); !synced.IsZero() && age > staleAfter {
		return fmt.Sprintf("this node last synced with another node %s ago", output.Span(age))
	}
	if b.HasSeveralNodes() && isStopped(dataDir) {
		return "this node's agent is stopped"
	}

	c, err := askCluster(cmd.Context(), env, console.Target{}, agentAddress(env, cmd, dataDir))
	if err != nil || c.ID != b.Cluster() {
		return "" // a backup needs no API
	}
	if c.Isolated { // the node has yet to take the others for dead
		c.Nodes.Alive = 1
	}

	// A majority is enough, or each host that is off would prevent backups.
	if 2*c.Nodes.Alive > c.Nodes.Known {
		return ""
	}
	return fmt.Sprintf("this node cannot reach %d of the %d nodes", c.Nodes.Known-c.Nodes.Alive, c.Nodes.Known)
}

// agentAddress returns the address at which the agent of dataDir probably serves its API.
func agentAddress(env *console.Env, cmd *cobra.Command, dataDir string) string {
	if socket := cli.AgentSocket(env, dataDir); socket != "" {
		return socket
	}
	named, _ := cli.NamedAPI(env, cmd)
	if i := slices.IndexFunc(named, isOnThisMachine); i >= 0 {
		return named[i]
	}
	return console.DefaultAPI
}

// takeOverSSH returns a backup that the machine at an ssh:// address has made, and passes on its warnings.
func takeOverSSH(ctx context.Context, env *console.Env, address string, force bool) (*backup.Backup, error) {
	machines, err := machine.Parse([]string{address}, machine.NewLog(env.Report()))
	if err != nil {
		return nil, err
	}
	m := machines[0]
	content, err := m.Backup(ctx, force)
	if err != nil {
		return nil, err
	}
	return backup.Decode(bytes.NewReader(content), "")
}
