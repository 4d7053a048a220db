// Package images transfers container images from one node to another, so that a cluster needs no registry for an
// image that one of its nodes has.
//
// Before a task starts, its node gets the images that it lacks from a registry or from another node ([Images.Fetch]). It asks the others
// by name who has an image ([Images.Find]), and gets it from one of them ([Images.Transfer]). An archive of docker save goes over the data
// connection of package tunnel. It is stored in a file, checked, and only then given to the engine.
//
// The receiver says how many of the image's lowest layers it has, and the sender leaves these out. If the receiving engine cannot use
// that archive, the whole image follows. Nodes of 0.5.0 and earlier always send and receive whole images.
//
// Image stores give the same image different IDs, and a job pins the ID of the node that has stored it. So images are compared by their
// content, and the nodes that have one tell each other their IDs for it: see ids.go.
//
// When the connection breaks, the file stays for an hour. The next attempt says how much of it there
// is, with a hash, and another node that saves the same bytes goes on from there. Engines of the same
// release do. Otherwise the transfer begins again.
//
// Any node can get any image that another one's engine has. That gives nodes no new power, since
// each can also have the others run such an image.
package images
