import { figure, plural, words } from "../base/words.ts";

export const t = words(
  {
    title: "Key/value", keys: "keys", tree: "Keys", allKeys: "All keys", content: "Content of the folder",
    import: "Import", export: "Export", newKey: "New key", more: "More actions",
    noKeys: "No keys yet", purpose: "Settings, feature flags and locks live here.", emptyFolder: "This folder has no keys.",
    search: "Search keys and values", searchHint: "Keys and values", clear: "Clear search",
    found: (count: number) => `${plural(count, "key")} found`,
    noMatch: (search: string) => `No key matches “${search}”`,
    readingValues: "Still searching the values…", namesOnly: "Only names were searched.", unsaved: "not saved",
  },
  {
    title: "键值", keys: "键", tree: "键", allKeys: "全部键", content: "文件夹内容",
    import: "导入", export: "导出", newKey: "新建键", more: "更多操作",
    noKeys: "还没有键", purpose: "配置、功能开关和锁都存放在这里。", emptyFolder: "此文件夹中没有键。",
    search: "搜索键和值", searchHint: "键和值", clear: "清除搜索",
    found: (count) => `找到 ${figure(count)} 个键`,
    noMatch: (search) => `没有匹配“${search}”的键`,
    readingValues: "仍在搜索值…", namesOnly: "仅搜索了键名。", unsaved: "未保存",
  },
);
