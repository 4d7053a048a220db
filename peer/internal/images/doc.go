// Package images transfers container images from one node to another, so that a cluster needs no registry for an
// image that one of its nodes has.
//
// Before a task starts, its node gets the images that it lacks from a registry or, if none gives them, from
// another node ([Images.Fetch]). It asks others by name who has an image ([Images.Find]), and gets it from one of
// them ([Images.Transfer]). An archive as docker save writes it goes over the data connection of package tunnel.
// It is stored in a file, checked, and only then given to the engine. The ID of an image is a hash of its content,
// so no node can pass off another image for it.
//
// When the connection breaks, the file stays for an hour. The next attempt says how much of it there
// is, with a hash, and another node that saves the same bytes goes on from there. Engines of the same
// release do. Otherwise the transfer begins again.
//
// Any node can get any image that another one's engine has. That gives nodes no new power, since
// each can also have the others run such an image.
package images
