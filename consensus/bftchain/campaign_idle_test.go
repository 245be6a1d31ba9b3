package bftchain_test

import "time"

// setCampaignIdle returns the Idle that it has set. It is the campaign's only use of a setting that v0.10.0
// lacks, so an overlay of this file runs the campaign on that release.
func setCampaignIdle(c *campaignConfig, idle time.Duration) time.Duration {
	c.Idle = idle
	return idle
}
