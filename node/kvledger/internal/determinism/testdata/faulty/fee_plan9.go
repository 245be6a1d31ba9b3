package faulty // want only some builds

func feeOnPlan9() {}
