// The default theme, with the web UI's colours and fonts. scripts/docs/site.mjs adds tokens.css.
import theme from "vitepress/theme-without-fonts";
import "./tokens.css";
import "./style.css";
import "./home.css";

export default theme;
