// Package images transfers container images from one node to another, so that a cluster needs no registry for an
// image that one of its nodes has.
//
// Before a task starts, its node gets the images that it lacks from a registry or from another node ([Images.Fetch]). It asks the others
// by name who has an image ([Images.Find]), and gets it from one of them ([Images.Transfer]). An archive of docker save goes over the data
// connection of package tunnel. It is stored in a file, checked, and only then given to the engine.
//
// The receiver reports how many of the image's lowest layers it has, and the sender leaves these out. If the receiving engine cannot use
// that archive, the whole image follows.
//
// Image stores give the same image different IDs, and a job pins the ID of the node that has stored it. So images are compared by their
// content, and the nodes that have one tell each other their IDs for it: see ids.go.
//
// If the connection breaks, the partial file is kept for an hour. The next attempt sends its length and hash, and any node that produces
// the same bytes resumes the transfer. Engines of the same version produce identical archives. Otherwise the transfer restarts.
//
// A step that finds the disk full is repeated after standby copies have been removed: see room.go.
//
// Any node can fetch any image from another node's engine. This grants no new access, because a node can already make other nodes run such
// an image.
package images
