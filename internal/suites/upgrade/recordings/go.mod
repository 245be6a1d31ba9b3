// This file keeps the recordings out of the module that importers download.
module github.com/synodkit/synod/internal/suites/upgrade/recordings

go 1.27
