// Package clitest runs whole command lines against a [Fake] cluster, for the external tests of the packages with commands.
//
// To test a command that needs an optional interface of the API, embed *Fake in a type that has its methods, and give that to [Call].
package clitest
