// detectors.mjs - provokes the problems that the harness has to report.
import { allow, run } from "./harness.mjs";

await run(async (page) => {
  await page.goto("/console/");
  allow(/tolerated/);
  await Promise.all([page.waitForEvent("pageerror"), page.evaluate(() => {
    console.error("tolerated");
    console.error("provoked");
    alert("provoked");
    addEventListener("securitypolicyviolation", () => {
      throw new Error("provoked");
    });
    document.body.setAttribute("style", "color: red");
  })]);
});
