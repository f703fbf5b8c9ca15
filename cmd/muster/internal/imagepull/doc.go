// Package imagepull has the server pull an image, and shows the progress. A command that names an image which the
// server lacks pulls it, and sends its request again.
package imagepull
