// Package consent shows the user what a request does, and asks before a command continues: it prints warnings and what
// happens to volumes, and handles --yes. The risks that the server refuses are asked by kit.Consent, which is part of
// every connection.
package consent
