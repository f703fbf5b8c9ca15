// Package describe formats the objects that the commands of several nouns print, such as the replicas in muster app
// show and the apps in muster up. Package output has the formats that know no object.
package describe
