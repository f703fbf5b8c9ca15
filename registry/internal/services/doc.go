// Package services registers, deploys, updates and removes services, and keeps the results of their checks.
package services
