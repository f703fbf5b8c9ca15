// Package await waits until the server has carried out a request: an app has rolled out, an instance or service has
// reached its goal, a job or a move has ended. It shows the progress, and returns an *exit.WaitError if the goal is
// missed. The server continues whether or not a command waits.
package await
