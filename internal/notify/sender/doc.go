// Package sender delivers one message to one URL: as signed JSON, as mail, or to a chat or push service.
//
// An attempt ends within Timeout and follows no redirect. No error contains a part of the URL or of the answer, because
// both may have tokens. The package neither stores nor repeats messages.
package sender
