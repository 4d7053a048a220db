package api

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Where the data of a named volume can be, see [Volume.Data].
const (
	DataOnNode    = "node"
	DataOnNetwork = "network"
)

// networkTypes are the types of file systems that every node can mount.
var networkTypes = []string{"nfs", "nfs4", "cifs", "smb3"}

// networkDriver matches the names of volume drivers, and what they call their types, whose data another
// node finds too: on a file server, in a distributed file system, or on a disk that moves to the machine
// which mounts it. What drivers say of their scope does not tell: sshfs calls itself local.
var networkDriver = regexp.MustCompile(`(?i)(^|[^a-z0-9])(` + strings.Join([]string{
	"nfs[34]?", "cifs", "smb[23]?", "smbfs", "samba", "netshare", "sshfs", "ssh", "sftp", "s?ftpfs", "curlftpfs", "(web)?davf?s?", "rclone",
	"gluster(fs)?", "ceph(fs)?", "rbd", "moosefs", "lizardfs", "seaweedfs", "juicefs", "beegfs", "quobyte", "lustre", "gpfs", "ocfs2", "ipfs", "weka(fs)?",
	"s3(fs|ql)?", "gcsfuse", "goofys", "minio", "efs", "azurefile", "cloudstor",
	"rexray", "ebs", "gce", "gcepd", "cinder", "fuxi", "dostorage", "dobs", "hetzner", "hcloud", "linode", "vultr", "scaleway",
	"drbd", "linstor", "pxd", "portworx", "storageos", "storidge", "longhorn", "flocker", "openstorage", "blockbridge",
	"netapp(dvp)?", "ndvp", "trident", "vsphere", "vmdk", "nimble", "hpe", "hpedockervolumeplugin", "pure(storage)?", "isilon", "scaleio",
}, "|") + `)([^a-z0-9]|$)`)

// onServer matches options that name a directory of another machine: host:/path, user@host:path and //host/path.
var onServer = regexp.MustCompile(`^(//[^/]+/|[^/:]+:/($|[^/])|[^/:@]+@[^/:]+:)`)

// Anywhere reports whether the data of a named volume is on the network, so that it does not bind tasks to
// a node. That is so if the volume has a network file system, or a driver that is known for it or is given a
// directory of another machine. The data of other drivers, such as local-persist, is taken to be on the
// node, since a task that waits for its node loses nothing. Data says so if that is wrong.
func (v Volume) Anywhere() bool {
	switch {
	case v.Data != "":
		return v.Data == DataOnNetwork
	case !v.hasPlugin():
		return slices.Contains(networkTypes, v.Options["type"])
	case networkDriver.MatchString(strings.SplitN(v.Driver, ":", 2)[0]), networkDriver.MatchString(v.Options["type"]):
		return true
	}
	for _, value := range v.Options {
		if onServer.MatchString(value) {
			return true
		}
	}
	return false
}

// NamedVolume returns a named volume as an engine makes it. It stands for dir, a directory of the node, if that is not "".
func NamedVolume(name, dir string) Volume {
	v := Volume{Type: "volume", Source: name, Target: "/"}
	if dir != "" {
		v.Options = map[string]string{"type": "none", "o": "bind", "device": dir}
	}
	return v
}

// Directory returns the directory of the node that a named volume stands for, as the options of Docker's own driver say, or ""
// if the engine chooses where its data are.
func (v Volume) Directory() string {
	dir := v.Options["device"]
	if !v.Named() || v.hasPlugin() || v.Options["o"] != "bind" || !path.IsAbs(dir) || path.Clean(dir) != dir || dir == "/" {
		return ""
	}
	for key, value := range v.Options {
		if !slices.Contains([]string{"o", "device", "type"}, key) || key == "type" && value != "" && value != "none" {
			return ""
		}
	}
	return dir
}

// CanCopy reports whether nodes can copy the data of a named volume to each other: its engine has chosen a place for them, or
// it stands for a directory.
func (v Volume) CanCopy() bool { return !v.hasPlugin() && (len(v.Options) == 0 || v.Directory() != "") }

// hasPlugin reports whether v has another driver than Docker's own.
func (v Volume) hasPlugin() bool { return v.Driver != "" && v.Driver != "local" }

// StaysOnNode reports whether j says by its driver, or in so many words, that the data of the volume of that
// name is on a node.
func (j Job) StaysOnNode(name string) bool {
	return slices.ContainsFunc(j.Volumes, func(v Volume) bool {
		return v.Named() && (v.hasPlugin() || v.Data != "") && !v.Anywhere() && Job{Volumes: []Volume{v}}.Mounts(name)
	})
}

// hasLocalPlugin reports whether v is a named volume of a volume plugin that keeps its data on the node.
func (v Volume) hasLocalPlugin() bool { return v.Named() && v.hasPlugin() && !v.Anywhere() }
